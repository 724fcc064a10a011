package replica

import (
	"fmt"
	"log/slog"
	"time"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/certs"
)

// TLS protects the connections between members. Each member shows a certificate for its host's name or address, signed
// by an authority in CAFile, and requires one of the others. The files are PEM, and are read again when they change.
type TLS struct {
	CertFile string // this server's certificate chain; it serves for both directions
	KeyFile  string // its private key; empty: in CertFile, too
	CAFile   string // the authorities of the members' certificates
	// AlsoPlain accepts connections without TLS, too; DialPlain connects to other members without TLS. With them an
	// ensemble changes over to TLS one member after the other: set both on all members, then only AlsoPlain on all,
	// then neither.
	AlsoPlain, DialPlain bool

	under *peer.TLS
}

// TLSWith is how the gopherwood program hands over key material that it has read itself. Its argument can't be made
// outside this module.
//
// Deprecated: Set the fields of a TLS instead.
func TLSWith(t *peer.TLS) *TLS {
	if t == nil {
		return nil
	}
	return &TLS{under: t}
}

// Certificate says when a certificate or a CA that a server uses expires.
type Certificate struct {
	Use      string    `json:"use"`  // the connections that it is for: "members", or others of the service
	Kind     string    `json:"kind"` // "certificate" for the server's own, "ca" for its chain and for those that it trusts
	Subject  string    `json:"subject"`
	Serial   string    `json:"serial"` // hexadecimal
	File     string    `json:"file"`
	NotAfter time.Time `json:"not_after"`
	Required bool      `json:"required"` // it is the server's own certificate, or has signed that
}

// Certificates are those of Config.TLS, as they were last read.
func (r *Replica) Certificates() (all []Certificate) {
	for _, e := range certs.Expiries(append([]*certs.Source{r.certs}, r.cfg.sources...)...) {
		all = append(all, Certificate(e))
	}
	return all
}

// ReportCertificates is how the gopherwood program adds its own to Replica.Certificates. Its arguments can't be made outside
// this module.
func (c *Config) ReportCertificates(sources ...*certs.Source) { c.sources = sources }

// open reads the files. The source, if there is one, is the caller's to close.
func (t *TLS) open(log *slog.Logger) (*peer.TLS, *certs.Source, error) {
	if t == nil {
		return nil, nil, nil
	}
	if t.under != nil {
		return t.under, nil, nil
	}
	source, err := certs.Open(certs.Options{
		Name:  "members",
		Key:   certs.Store{Setting: "TLS.CertFile", File: t.CertFile, KeyFile: t.KeyFile},
		Trust: certs.Store{Setting: "TLS.CAFile", File: t.CAFile},
		Log:   log, CheckClientName: true,
	})
	if err != nil {
		return nil, nil, fmt.Errorf("replica: %w", err)
	}
	source.Watch()
	return &peer.TLS{Source: source, Dial: !t.DialPlain, AlsoPlain: t.AlsoPlain}, source, nil
}
