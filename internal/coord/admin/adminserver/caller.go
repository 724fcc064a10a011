package adminserver

import (
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/sockowner"
	"gopherwood/replica/admin"
	"gopherwood/zk"
)

var errHeader = errors.New(`the Authorization header must be "digest USER:PASSWORD" (if that scheme is enabled), ` +
	`"sasl USER:PASSWORD", or "x509" with a client certificate that the client port accepts`)

// Caller describes the sender of a request, without its Owner. If a credential is invalid, it returns an error that
// repeats no secret, and the caller without its passwords.
func (g *Gate) Caller(r *http.Request) (*access.Caller, error) {
	from, to := endpoints(r)
	c := &access.Caller{
		IDs: []zk.ID{{Scheme: "ip", ID: g.address(r)}}, OnHost: g.isOnHost(from), Via: to.Addr(), TLS: r.TLS != nil,
	}
	ownEnvoy := c.OnHost && r.URL.Path == "/v3/discovery:endpoints" && isForwardedForThisHost(r)
	c.Proxied = slices.ContainsFunc([]string{"X-Forwarded-For", "X-Real-Ip", "Forwarded", "Via"}, func(h string) bool {
		return r.Header.Get(h) != "" && (h != "X-Forwarded-For" || !ownEnvoy)
	})
	if (c.OnHost || g.cfg.ForwardedFor) && r.Header.Get("X-Forwarded-Proto") == "https" {
		c.TLS = true
	}
	state := g.acceptedTLS(r, from)
	certified, _ := g.srv.Identities("x509", "", state) // nil without a certificate
	c.IDs, c.Certificate = append(c.IDs, certified...), state != nil
	proved, err := g.passwordIdentities(r, state)
	if err != nil {
		g.authFails.Add(1)
	}
	c.IDs = append(c.IDs, proved...)
	return c, err
}

// isForwardedForThisHost reports whether X-Forwarded-For names only this host, as in the requests of Envoy itself.
func isForwardedForThisHost(r *http.Request) bool {
	own, _ := net.InterfaceAddrs() // without them, the request counts as a proxy's
	prefix := strings.Join(r.Header.Values("X-Forwarded-For"), ",") + "/"
	return slices.ContainsFunc(own, func(a net.Addr) bool { return strings.HasPrefix(a.String(), prefix) })
}

// address is the caller's. A proxy appends its client to X-Forwarded-For; the rest of that header is the client's text.
func (g *Gate) address(r *http.Request) string {
	chain := strings.Join(r.Header.Values("X-Forwarded-For"), ",")
	if g.cfg.ForwardedFor && chain != "" {
		return strings.TrimSpace(chain[strings.LastIndexByte(chain, ',')+1:])
	}
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	return host
}

// acceptedTLS returns the request's TLS state if it has a certificate that counts. The admin port may trust other CAs
// than the client port, which decides wherever it takes certificates.
func (g *Gate) acceptedTLS(r *http.Request, from netip.AddrPort) *tls.ConnectionState {
	if r.TLS == nil || len(r.TLS.PeerCertificates) == 0 {
		return nil
	}
	source := g.cfg.ClientTLS
	if source == nil || source.ClientAuth() == certs.ClientAuthNone {
		return r.TLS
	}
	if source.VerifyClient(r.Context(), *r.TLS, net.TCPAddrFromAddrPort(from)) != nil {
		return nil
	}
	return r.TLS
}

// passwordIdentities returns the identities of all headers "Authorization: SCHEME SECRET".
func (g *Gate) passwordIdentities(r *http.Request, state *tls.ConnectionState) (all []zk.ID, err error) {
	headers := r.Header.Values("Authorization")
	if len(headers) > maxCredentials {
		return nil, fmt.Errorf("more than %d Authorization headers", maxCredentials)
	}
	for _, header := range headers {
		scheme, secret, _ := strings.Cut(header, " ")
		name, password, found := strings.Cut(secret, ":")
		ids, ok := g.srv.Identities(scheme, secret, state)
		switch {
		case scheme == "sasl" && found:
			if ids, err = g.passwords.check(g.srv, name, password); err != nil {
				return nil, fmt.Errorf("SASL authentication failed: %w", err)
			}
		case !ok:
			return nil, errHeader
		case scheme == "x509": // the caller has that identity already
			continue
		}
		all = append(all, ids...)
	}
	return all, nil
}

// owner returns access.Caller.Owner. It reads the system's table of sockets, so call it only when it matters.
func (g *Gate) owner(r *http.Request, c *access.Caller) string {
	from, to := endpoints(r)
	_, port, _ := net.SplitHostPort(r.Host)
	own := Hosts{Own: g.cfg.Hosts.Own}
	// Another name or port is that of a proxy, or of a web page in the owner's browser.
	direct := !c.Proxied && own.unknown(r.Host) == "" && port == strconv.Itoa(int(to.Port()))
	switch {
	case admin.FromHere(r) && r.Context().Value(http.LocalAddrContextKey) == nil: // a call within this process
		return "the server"
	case admin.FromHere(r) || c.OnHost && !from.Addr().IsLoopback() && direct:
		return ownerOf(from, to)
	}
	return ""
}

// wordCaller describes the sender of a four-letter word.
func wordCaller(a server.Asker) *access.Caller {
	from, to := addrPort(a.Remote.String()), addrPort(a.Local.String())
	c := &access.Caller{IDs: a.IDs, OnHost: from.Addr().IsLoopback(), Via: to.Addr(), TLS: a.TLS, Certificate: a.Certificate}
	if c.OnHost {
		c.Owner = ownerOf(from, to)
	}
	return c
}

func ownerOf(from, to netip.AddrPort) string {
	uid, trusted := sockowner.Trusted(from, to)
	if !trusted {
		return ""
	}
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return "uid " + strconv.Itoa(uid)
}

// isOnHost reports whether a connection is local. The host's other addresses are also the source of what port forwarders
// relay, so one counts only if the admin port is bound to it, and loopback can't be used.
func (g *Gate) isOnHost(from netip.AddrPort) bool {
	return from.Addr().IsLoopback() || from.IsValid() && from.Addr() == g.cfg.AdminAddr
}

func endpoints(r *http.Request) (from, to netip.AddrPort) {
	if local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok {
		to = addrPort(local.String())
	}
	return addrPort(r.RemoteAddr), to
}

// addrPort returns an invalid address for a connection that is not TCP.
func addrPort(text string) netip.AddrPort {
	a, _ := netip.ParseAddrPort(text)
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}

// passwords checks SASL passwords. A check costs milliseconds, so they run one at a time, and a correct password is
// remembered briefly: a feed presents it with every request.
type passwords struct {
	hashing sync.Mutex

	mu      sync.Mutex // guards the rest
	correct map[[sha256.Size]byte][]zk.ID
	since   time.Time // when correct was last emptied
}

func (p *passwords) check(srv *server.Server, name, password string) ([]zk.ID, error) {
	key := sha256.Sum256([]byte(name + ":" + password))
	if ids := p.recall(key); ids != nil {
		return ids, nil
	}
	p.hashing.Lock()
	defer p.hashing.Unlock()
	ids, err := srv.SASLIdentities(name, password)
	if err == nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.correct[key] = ids
	}
	return ids, err
}

func (p *passwords) recall(key [sha256.Size]byte) []zk.ID {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.since) > passwordMemory || len(p.correct) > maxPasswords {
		p.correct, p.since = map[[sha256.Size]byte][]zk.ID{}, time.Now()
	}
	return p.correct[key]
}
