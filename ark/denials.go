package ark

import (
	"context"
	"crypto/x509"
	"time"

	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// Denial denies all certificates with one key.
type Denial struct {
	Key  string    `json:"key"`            // as in Session.Key
	Name string    `json:"name,omitempty"` // of the certificate, if that was known
	Time time.Time `json:"time,omitzero"`
}

// DenialOf returns the denial of a certificate.
func DenialOf(c *x509.Certificate) Denial {
	p := wire.NewPeer("", []*x509.Certificate{c})
	return Denial{Key: p.Key, Name: p.Certificate}
}

// Deny withdraws a certificate's access. All servers refuse its requests at once, and end its connections. The error is
// a *RefusedError for the caller's own certificate, and for one that the metadata quorum or a last replica needs.
func (a Admin) Deny(ctx context.Context, d Denial) error {
	_, err := a.manage(ctx, &wire.ManageRequest{Deny: &topology.Denial{Key: d.Key, Name: d.Name}})
	return err
}

// CheckDenial returns the error that Deny would, and changes nothing.
func (a Admin) CheckDenial(ctx context.Context, d Denial) error {
	_, err := a.manage(ctx, &wire.ManageRequest{Deny: &topology.Denial{Key: d.Key, Name: d.Name}, DryRun: true})
	return err
}

// CancelDenial gives a key its access back. It does nothing if the key is not denied.
func (a Admin) CancelDenial(ctx context.Context, key string) error {
	_, err := a.manage(ctx, &wire.ManageRequest{Allow: key})
	return err
}

// Denials lists the denied certificates, oldest first.
func (a Admin) Denials(ctx context.Context) ([]Denial, error) {
	var w wire.Status
	if err := a.c.core.Lead(ctx, wire.KindStatus, nil, &w); err != nil {
		return nil, err
	}
	all := []Denial{}
	for _, d := range w.Cluster.Denied.All() {
		all = append(all, Denial{d.Key, d.Name, timeOf(d.AtMs)})
	}
	return all, nil
}
