package replica

import (
	"fmt"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/certs"
)

// TLSFiles is the public replica.TLS.
type TLSFiles struct {
	CertFile, KeyFile, CAFile string
	AlsoPlain, DialPlain      bool
}

// Certificates says when those in use expire, as they were last read.
func (r *Replica) Certificates() []certs.Expiry {
	return certs.Expiries(append([]*certs.Source{r.certs}, r.cfg.Certificates...)...)
}

// openTLS reads TLSFiles. The source, if there is one, is the caller's to close.
func (c *Config) openTLS() (*peer.TLS, *certs.Source, error) {
	t := c.TLSFiles
	if t == nil {
		return c.TLS, nil, nil
	}
	source, err := certs.Open(certs.Options{
		Name:  "members",
		Key:   certs.Store{Setting: "TLS.CertFile", File: t.CertFile, KeyFile: t.KeyFile},
		Trust: certs.Store{Setting: "TLS.CAFile", File: t.CAFile},
		Log:   c.Logger, CheckClientName: true,
	})
	if err != nil {
		return nil, nil, fmt.Errorf("replica: %w", err)
	}
	source.Watch()
	return &peer.TLS{Source: source, Dial: !t.DialPlain, AlsoPlain: t.AlsoPlain}, source, nil
}
