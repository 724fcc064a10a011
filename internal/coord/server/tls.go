package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"slices"

	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/sock"
	"gopherwood/zk"
)

// TLS is taken off by the connection's reader, before the first frame: an accept loop never waits for a handshake. The
// time for a handshake of ZooKeeper's (Config.HandshakeTimeout) covers that of TLS, too. From then on the
// connection's replies are sent by writers of their own, never by a flusher.

// KnowsScheme says whether a client can prove an identity of a scheme here, if the server is configured for it.
func KnowsScheme(scheme string) bool {
	return slices.Contains([]string{"world", "digest", "ip", "auth", tree.SchemeSuper}, scheme) || slices.Contains(state.ACLSchemes, scheme)
}

// Guard is the TLS of one port.
type Guard struct {
	Source    *certs.Source
	AlsoPlain bool // it takes connections without TLS as well (client.portUnification)
}

// protect makes the connection one of TLS if its port is for that. The first byte tells whether the client speaks it.
func (c *conn) protect() error {
	if c.guard == nil {
		return nil
	}
	if err := c.fill(0); err != nil {
		if errors.Is(err, io.EOF) { // a port scan, a load balancer's probe
			return c.refuse(reasonQuiet)
		}
		return err
	}
	if !certs.IsTLS(c.in.bytes()) {
		if c.guard.AlsoPlain {
			return nil
		}
		c.srv.stats.TLSFails.Add(1)
		return &badRequest{"it does not use TLS, which this port requires", beginning(c.in.bytes())}
	}
	n := c.srv.stats.TLSHandshakes.Add(1)
	defer c.srv.stats.TLSHandshakes.Add(-1)
	if limit := c.srv.cfg.MaxTLSHandshakes; limit > 0 && n > int64(limit) {
		c.srv.stats.TLSExceeded.Add(1)
		return c.refuse("too many TLS handshakes are in progress (netty.server.outstandingHandshake.limit)")
	}
	if err := c.shakeHands(); err != nil {
		c.srv.stats.TLSFails.Add(1)
		return &badRequest{certs.Explain(err), err}
	}
	return nil
}

// shakeHands is the TLS handshake. What was read so far belongs to it.
func (c *conn) shakeHands() error {
	under := newTLSSocket(c, sock.Wrap(c.nc), append([]byte(nil), c.in.bytes()...))
	c.in.release(c.srv)
	c.in.pos, c.in.end = 0, 0
	t := c.guard.Source.Server(under)
	c.raw, c.stream, c.sender.tls = nil, t, under
	err := t.Handshake()
	under.leaveGates()
	under.established = true
	if err != nil {
		return err
	}
	secured := t.ConnectionState()
	ctx, cancel := context.WithTimeout(context.Background(), c.srv.cfg.HandshakeTimeout)
	defer cancel()
	if err := c.guard.Source.CheckClientName(ctx, secured, c.nc.RemoteAddr()); err != nil {
		return err
	}
	return c.identify(&secured)
}

// identify adds the identity of the client's certificate (X509AuthenticationProvider.handleAuthentication).
func (c *conn) identify(secured *tls.ConnectionState) error {
	if len(secured.PeerCertificates) == 0 {
		return nil
	}
	c.x509 = append(c.x509, c.srv.cfg.certificateIdentities(secured)...)
	if identityBytes(c.x509) > maxIdentityBytes {
		return errTooManyIdentities
	}
	c.mu.Lock()
	c.auth = slices.Concat(c.auth, c.x509)
	c.mu.Unlock()
	c.srv.log.Debug("client presented a certificate", "client", c, "subject", certs.Subject(secured.PeerCertificates[0]))
	return nil
}

// certificateIdentities is what the certificate of a client proves, the super user first. A certificate without a
// subject proves no identity, as it could not be told from others.
func (c *Config) certificateIdentities(secured *tls.ConnectionState) (ids []zk.ID) {
	name := certs.Subject(secured.PeerCertificates[0])
	if name == "" {
		return nil
	}
	if name == c.X509SuperUser {
		ids = append(ids, zk.ID{Scheme: schemeSuper, ID: name})
	}
	return append(ids, zk.ID{Scheme: state.SchemeX509, ID: name})
}

// beginning is an error that shows what a connection began with.
func beginning(b []byte) error { return fmt.Errorf("it began with %q", b[:min(len(b), 4)]) }

// farewell tells a client of TLS that nothing more comes, so that it can tell the end from a cut.
func (c *conn) farewell() {
	if t, ok := c.stream.(*certs.Conn); ok {
		_ = t.CloseWrite() // bounded by the deadline that it sets; the connection ends in any case
	}
}
