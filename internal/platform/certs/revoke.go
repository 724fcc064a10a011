package certs

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"
)

// KeyID identifies a certificate's public key. Unlike a fingerprint, it can't be changed by whoever has the
// certificate.
func KeyID(c *x509.Certificate) string {
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:keyIDBytes])
}

// IsKeyID reports whether a text has the form of a KeyID.
func IsKeyID(text string) bool {
	b, err := hex.DecodeString(text)
	return err == nil && len(b) == keyIDBytes && hex.EncodeToString(b) == text
}

// Why a connection is ended.
var (
	errDenied    = errors.New("its certificate has been denied")
	errUntrusted = errors.New("the CA of its certificate is no longer trusted")
)

// liveConns are the connections of a source with Options.Revoke. Their owners may close them in any way, so they are
// held weakly.
type liveConns struct {
	denied atomic.Pointer[map[string]bool]

	mu    sync.Mutex
	conns []liveConn
	kept  int             // by the last cleanup
	told  map[string]bool // keys whose connections have been logged as ended
}

type liveConn struct {
	conn  weak.Pointer[Conn]
	key   string
	chain []*x509.Certificate // verified, so it ends with the CA
}

// Handshake makes the handshake. With Options.Revoke it refuses a dialled server whose key is denied. A denied client
// keeps its connection for up to WatchInterval, so that it can be told why its requests are refused.
func (c *Conn) Handshake() error {
	s := c.source
	if err := c.Conn.Handshake(); err != nil || !s.opts.Revoke {
		return err
	}
	chains := c.ConnectionState().VerifiedChains
	if len(chains) == 0 {
		return nil
	}
	one, l := liveConn{weak.Make(c), KeyID(chains[0][0]), slices.Concat(chains...)}, &s.live
	l.mu.Lock()
	if l.conns = append(l.conns, one); len(l.conns) > 2*l.kept {
		l.conns = slices.DeleteFunc(l.conns, func(o liveConn) bool { return o.conn.Value() == nil })
		l.kept = len(l.conns)
	}
	l.mu.Unlock()
	if err := s.check(one); err != nil && (c.dialled || !errors.Is(err, errDenied)) { // the files may just have changed
		return err
	}
	return nil
}

// Deny replaces the list of denied keys. Their connections end within WatchInterval.
func (s *Source) Deny(keys []string) {
	set := make(map[string]bool, len(keys))
	for _, k := range keys {
		set[k] = true
	}
	s.live.denied.Store(&set)
}

// Denies reports whether a key is denied.
func (s *Source) Denies(key string) bool {
	set := s.live.denied.Load()
	return set != nil && (*set)[key]
}

// Trusts reports whether a CA that is trusted now has signed one of some certificates, which an earlier handshake has
// verified. Their expiry does not matter.
func (s *Source) Trusts(chain []*x509.Certificate) bool {
	trusted := s.material.Load().trusted
	return slices.ContainsFunc(chain, func(c *x509.Certificate) bool {
		return slices.ContainsFunc(trusted, func(ca *x509.Certificate) bool {
			return c.Equal(ca) || c.CheckSignatureFrom(ca) == nil
		})
	})
}

func (s *Source) check(c liveConn) error {
	switch {
	case s.opts.Trust.given() && !s.Trusts(c.chain):
		return errUntrusted
	case s.Denies(c.key):
		return errDenied
	}
	return nil
}

func (s *Source) endDenied() {
	if set := s.live.denied.Load(); set == nil || len(*set) == 0 {
		return
	}
	s.endConns(func(c liveConn) error {
		if s.Denies(c.key) {
			return errDenied
		}
		return nil
	})
}

// endConns closes the connections for which check returns an error.
func (s *Source) endConns(check func(liveConn) error) {
	l := &s.live
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = slices.DeleteFunc(l.conns, func(one liveConn) bool {
		c := one.conn.Value()
		if c == nil {
			return true
		}
		why := check(one)
		if why != nil && c.Close() == nil && !l.told[one.key] {
			l.told[one.key] = true
			s.log.Warn("TLS: closed a connection: "+why.Error(), "for", s.opts.Name, "with", c.RemoteAddr(),
				"subject", Subject(one.chain[0]), "key", one.key)
		}
		return why != nil
	})
}

// IsAuthority reports whether a key is that of a trusted CA.
func (s *Source) IsAuthority(key string) bool {
	isIt := func(c *x509.Certificate) bool { return c.IsCA && KeyID(c) == key }
	return slices.ContainsFunc(s.material.Load().trusted, isIt)
}

// VerifyIssued returns why a certificate, which any intermediate CAs follow, is accepted neither now nor later.
func (s *Source) VerifyIssued(chain []*x509.Certificate) error {
	o := x509.VerifyOptions{
		Roots: poolOf(s.material.Load().trusted), Intermediates: poolOf(chain[1:]),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	if time.Now().Before(chain[0].NotBefore) {
		o.CurrentTime = chain[0].NotBefore
	}
	_, err := chain[0].Verify(o)
	return err
}
