package ark

import (
	"context"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

// draft returns a file without a name. Who needs many gets them many at a time.
func (c *Client) draft(ctx context.Context) (namespace.Attr, error) {
	for fresh := false; ; {
		if _, err := c.begin(ctx); err != nil {
			return namespace.Attr{}, err
		}
		c.mu.Lock()
		if n := len(c.drafts); n > 0 {
			a := c.drafts[n-1]
			c.drafts = c.drafts[:n-1]
			c.mu.Unlock()
			if fresh || c.writable(a.Layout) {
				return a, nil
			}
			c.abandon(ctx, &a) // it was made before one of its chains went away
			continue
		}
		n := max(c.more, 1)
		c.more = min(2*n, maxDrafts)
		session := c.session
		c.mu.Unlock()
		d, err := c.do(ctx, &wire.Command{Do: wire.Draft, Count: n, Mode: mode(0)})
		if err != nil {
			return namespace.Attr{}, err
		}
		fresh = true
		c.mu.Lock()
		if c.session == session {
			c.drafts = append(c.drafts, d.Files...)
		}
		c.mu.Unlock()
	}
}

// writable says whether all chains of a layout take writes.
func (c *Client) writable(l namespace.Layout) bool {
	f, _ := c.chart.Fleet()
	for i := uint64(0); i < uint64(l.Stripe) && int(l.Table) < len(f.Tables); i++ {
		if t := f.Tables[l.Table].Chains; !f.Chains[t[l.Chain(i, len(t))]].Writable() {
			return false
		}
	}
	return true
}
