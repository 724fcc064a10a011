package doctor

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"reflect"
	"syscall"

	"gopherwood/replica/admin"
)

// Cause is why a request to a server has failed. Levels and remedies depend on it, never on an error's text.
type Cause int

// The causes.
const (
	Unreachable        Cause = iota // also any failure that has no other cause
	TimedOut                        // there was no answer in time
	HungUp                          // the connection was closed without a response, as a client port does
	NeedsTLS                        // the port expects HTTPS
	LacksTLS                        // the port expects plain HTTP
	CertificateExpired              // on either side
	Denied                          // the host name or the credentials were refused
	NoRoute                         // the server runs an older release, or another service
	NoAccess                        // see ErrNoAccess
)

// ErrNoAccess is returned by a Source that is not expected to reach its server. For example, the servers of a healthy
// ensemble need not be able to use each other's admin ports.
var ErrNoAccess = errors.New("this server has no access to that information")

// CauseOf classifies the error of a request.
func CauseOf(err error) Cause {
	if e, ok := errors.AsType[*admin.Error](err); ok {
		switch e.Status {
		case http.StatusNotFound:
			return NoRoute
		case http.StatusUnauthorized, http.StatusForbidden:
			return Denied
		case http.StatusBadRequest: // the requests have no parameters that could be wrong
			return NeedsTLS
		}
	}
	network, isNetwork := errors.AsType[net.Error](err)
	switch {
	case errors.Is(err, ErrNoAccess):
		return NoAccess
	case errors.Is(err, http.ErrSchemeMismatch):
		return LacksTLS
	case isExpiry(err):
		return CertificateExpired
	case errors.Is(err, context.DeadlineExceeded) || (isNetwork && network.Timeout()):
		return TimedOut
	case errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET):
		return HungUp
	}
	return Unreachable
}

var remedies = map[Cause]string{
	TimedOut:           "check whether it is running, overloaded or behind a slow link, or correct --admin",
	NeedsTLS:           "give its address as https://HOST:PORT",
	LacksTLS:           "give its address as http://HOST:PORT",
	CertificateExpired: "renew the certificate or the CA that has expired; the server reloads its files by itself",
	NoAccess:           "run gopherwood cluster doctor, or open that server's console",
	Denied:             "correct --admin, or give credentials that it accepts",
}

func (c Cause) remedy() string { return cmp.Or(remedies[c], "start it, or correct --admin") }

// alertCertificateExpired is the TLS alert certificate_expired (RFC 8446, section 6).
const alertCertificateExpired = 45

func isExpiry(err error) bool {
	if e, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		return e.Reason == x509.Expired
	}
	e, ok := errors.AsType[*net.OpError](err)
	if !ok {
		return false
	}
	alert := reflect.ValueOf(e.Err) // crypto/tls does not export the type of a received alert
	return alert.Kind() == reflect.Uint8 && alert.Uint() == alertCertificateExpired
}
