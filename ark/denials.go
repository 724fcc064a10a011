package ark

import (
	"context"
	"crypto/x509"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// Denial denies all certificates with one key.
type Denial struct {
	Key  string    `json:"key"`            // as in Session.Key
	Name string    `json:"name,omitempty"` // of the certificate, if that was known
	Time time.Time `json:"time,omitzero"`

	chain string // see wire.ManageRequest.Chain
}

// DenialOf returns the denial of a certificate.
func DenialOf(c *x509.Certificate) Denial { return DenialOfChain(c) }

// DenialOfChain is DenialOf for a certificate whose intermediate CAs are not in the servers' CA file.
func DenialOfChain(c *x509.Certificate, intermediates ...*x509.Certificate) Denial {
	p := wire.NewPeer("", []*x509.Certificate{c})
	d := Denial{Key: p.Key, Name: p.Certificate, chain: string(c.Raw)}
	for _, ca := range intermediates {
		d.chain += string(ca.Raw)
	}
	return d
}

// Deny withdraws a certificate's access. All servers refuse its requests at once, and end its connections. The error is
// a *RefusedError for the caller's own certificate, for one that the metadata quorum or a last replica needs, and for a
// CA. So it is for a result of [DenialOf] that has expired or is not from the cluster's CAs, unless a client uses it.
func (a Admin) Deny(ctx context.Context, d Denial) error {
	return a.deny(ctx, d, &wire.ManageRequest{})
}

// CheckDenial returns the error that Deny would, and changes nothing.
func (a Admin) CheckDenial(ctx context.Context, d Denial) error {
	return a.deny(ctx, d, &wire.ManageRequest{DryRun: true})
}

func (a Admin) deny(ctx context.Context, d Denial, q *wire.ManageRequest) error {
	q.Deny = &topology.Denial{Key: d.Key, Name: d.Name}
	if a.c.core.Level() >= topology.LevelLeases {
		q.Chain = []byte(d.chain)
	}
	_, err := a.manage(ctx, q)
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
	return convert(w.Cluster.Denied.All(), func(d topology.Denial) Denial {
		return Denial{Key: d.Key, Name: d.Name, Time: timeOf(d.AtMs)}
	}), nil
}
