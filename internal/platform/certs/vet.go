package certs

import (
	"crypto/x509"
	"errors"
	"fmt"
	"time"
)

// Vet may refuse changed files before they are used. candidate has their material, and can dial with it.
type Vet func(candidate *Source) error

type refusal struct {
	err error
	at  time.Time
}

// VetReloads sets the source's Vet. Files that it refuses are tried again every few seconds.
func (s *Source) VetReloads(v Vet) { s.vet.Store(&v) }

// Refused returns why a source with a Vet does not use the present files, or nil. s may be nil.
func (s *Source) Refused() error {
	if s == nil {
		return nil
	}
	if r := s.refused.Load(); r != nil {
		return r.err
	}
	return nil
}

func (s *Source) approve(m *material) error {
	if vet := s.vet.Load(); vet != nil {
		candidate := &Source{opts: s.opts, log: s.log}
		candidate.material.Store(m)
		candidate.live.denied.Store(s.live.denied.Load())
		return (*vet)(candidate)
	}
	return nil
}

// TrustsItself reports whether the source's own certificate comes from a CA that it trusts, and is not denied.
func (s *Source) TrustsItself() bool {
	chain := s.material.Load().chain
	return len(chain) > 0 && s.Trusts(chain) && !s.Denies(KeyID(chain[0]))
}

// Own returns the source's own certificate; nil if it has none.
func (s *Source) Own() *x509.Certificate { return s.material.Load().leaf() }

// CheckOwn returns why others would not accept the source's own certificate from a server on a host, apart from its
// issuer.
func (s *Source) CheckOwn(host string) error {
	switch own, now := s.Own(), time.Now(); {
	case own == nil:
		return errors.New("there is no certificate")
	case s.names(own, host) != nil:
		return fmt.Errorf("the certificate %s is %w %s", Subject(own), ErrWrongHost, host)
	case s.Denies(KeyID(own)):
		return fmt.Errorf("the certificate %s has been denied", Subject(own))
	case now.After(own.NotAfter) || now.Before(own.NotBefore):
		return fmt.Errorf("the certificate %s has expired, or is not valid yet", Subject(own))
	}
	return nil
}

// ErrWrongHost is matched by the error of CheckOwn for a certificate that does not name the host.
var ErrWrongHost = errors.New("not valid for")

func (m *material) leaf() *x509.Certificate {
	if len(m.client.Certificates) == 0 {
		return nil
	}
	return m.client.Certificates[0].Leaf
}

// adoptCertificate uses the certificate of refused files with the previous CAs, if the Vet accepts that. Servers whose
// files all have only a new CA would otherwise wait for each other forever.
func (s *Source) adoptCertificate(refused *material) {
	present := s.material.Load()
	if refused.leaf().Equal(present.leaf()) {
		return
	}
	if m, err := s.load(present); err == nil && s.approve(m) == nil {
		s.material.Store(m)
		s.log.Info("TLS: new connections use the new certificate, with the previous CAs",
			append([]any{"for", s.opts.Name}, m.describe()...)...)
	}
}
