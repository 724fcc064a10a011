package certs

import (
	"crypto/x509"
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

// Refused returns why the Vet refuses the present files, or nil. s may be nil.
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
		if err := (*vet)(candidate); err != nil {
			s.refused.Store(&refusal{err, time.Now()})
			return err
		}
	}
	s.refused.Store(nil)
	return nil
}

// TrustsItself reports whether the source's own certificate comes from a CA that it trusts, and is not denied.
func (s *Source) TrustsItself() bool {
	var chain []*x509.Certificate
	for _, own := range s.material.Load().client.Certificates {
		for _, der := range own.Certificate {
			if c, err := x509.ParseCertificate(der); err == nil {
				chain = append(chain, c)
			}
		}
	}
	return len(chain) > 0 && s.Trusts(chain) && !s.Denies(KeyID(chain[0]))
}
