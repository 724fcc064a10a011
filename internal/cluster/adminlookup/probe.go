package adminlookup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"

	"gopherwood/replica/admin"
)

// target is an address to try: a client port or an admin port.
type target struct {
	client, url string
	seed        int  // its place among the addresses that the caller gave, from 1; 0: a server has named it
	likelyPort  int  // the admin port of the server that has named it
	plain       bool // the client port takes no TLS, whatever the caller's do
}

// result is what a target has turned out to be.
type result struct {
	target
	found     string        // URL of the admin port that was tried
	port      int           // its number
	status    *admin.Status // nil: it is no admin port
	confirmed bool          // it belongs to the ensemble that is meant
	err       error         // nil if confirmed
}

// rank puts the caller's addresses first, in their order.
func (r *result) rank() int { return cmp.Or(r.seed, maxProbes+1) }

func (r *result) reason() error {
	switch {
	case r.client == "":
		return fmt.Errorf("%s: %w", r.url, r.err)
	case r.found == "":
		return fmt.Errorf("%s: %w", addrText(r.client), r.err)
	}
	return fmt.Errorf("%s, tried for %s: %w", r.found, addrText(r.client), r.err)
}

// addrText is a client address for a message: only the host if the port is unknown.
func addrText(addr string) string { return strings.TrimSuffix(addr, ":") }

func (o *Options) probe(ctx context.Context, t target) *result {
	r := &result{target: t, found: t.url}
	switch {
	case strings.Contains(t.url, "://"):
		if u, err := url.Parse(t.url); err == nil {
			r.port, _ = strconv.Atoi(u.Port()) // 0 if it has none
		}
		r.status, r.err = o.status(ctx, t.url)
	case t.url != "":
		r.found, r.status, r.err = o.eitherScheme(ctx, t.url)
	default:
		r.port = t.likelyPort
		if o.AskPort != nil {
			asked := *o
			if t.plain {
				asked.TLS = nil
			}
			r.port, r.err = o.AskPort(ctx, &asked, t.client, t.likelyPort)
		}
		if r.err == nil {
			host, _, _ := net.SplitHostPort(t.client) // it is well-formed
			r.found, r.status, r.err = o.eitherScheme(ctx, net.JoinHostPort(host, strconv.Itoa(r.port)))
		}
	}
	if r.err == nil && o.Confirm != nil {
		r.err = o.Confirm(ctx, o, r.found)
	}
	r.confirmed = r.err == nil
	return r
}

// eitherScheme tries the scheme that goes with the client port, and the other if the admin port turns out to want it.
func (o *Options) eitherScheme(ctx context.Context, addr string) (found string, s *admin.Status, err error) {
	plain, secure := "http://"+addr, "https://"+addr
	host, _, _ := net.SplitHostPort(addr)
	needsTLS := o.NeedTLS && host != "localhost" && !net.ParseIP(host).IsLoopback()
	if o.TLS == nil && !needsTLS {
		if s, err = o.status(ctx, plain); !wantsHTTPS(err) {
			return plain, s, err
		}
	}
	if s, err = o.status(ctx, secure); !errors.Is(err, http.ErrSchemeMismatch) {
		return secure, s, err
	}
	if needsTLS {
		return plain, nil, errors.New("it has no TLS, which would expose the password; to accept that, write http:// in --admin")
	}
	s, err = o.status(ctx, plain)
	return plain, s, err
}

func wantsHTTPS(err error) bool {
	e, ok := errors.AsType[*admin.Error](err)
	return ok && e.Status == http.StatusBadRequest
}

func (o *Options) status(ctx context.Context, base string) (*admin.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	s, err := (&admin.Client{Addr: base, HTTP: o.HTTP}).Status(ctx)
	refusal, refused := errors.AsType[*admin.Error](err)
	_, unreachable := errors.AsType[*url.Error](err)
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return nil, errors.New("connection closed without a response; is it a client port?")
	case unreachable:
		return nil, Innermost(err)
	case refused && refusal.Status != http.StatusNotFound:
		return nil, refusal
	case err != nil || s.RaftID == "":
		return nil, errors.New("it is not the admin port of a Gopherwood server")
	case s.Ensemble == "":
		return nil, errors.New("it has not joined an ensemble yet")
	}
	s.Ensemble = strings.Repeat("0", max(0, idDigits-len(s.Ensemble))) + s.Ensemble // history writes the ID with leading zeros
	return s, nil
}

// Innermost drops the method and the URL from a network error, since the caller names the address.
func Innermost(err error) error {
	if e, ok := errors.AsType[*net.OpError](err); ok {
		return &net.OpError{Op: e.Op, Err: cmp.Or(errors.Unwrap(e.Err), e.Err)}
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}
