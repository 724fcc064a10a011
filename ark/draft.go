package ark

import (
	"context"

	"gopherwood/internal/ark/names"
	"gopherwood/internal/ark/wire"
)

// draft returns a file without a name. Who needs many gets them many at a time.
func (c *Client) draft(ctx context.Context) (names.Attr, error) {
	for {
		if _, err := c.begin(ctx); err != nil {
			return names.Attr{}, err
		}
		c.mu.Lock()
		if n := len(c.drafts); n > 0 {
			a := c.drafts[n-1]
			c.drafts = c.drafts[:n-1]
			c.mu.Unlock()
			return a, nil
		}
		n := max(c.more, 1)
		c.more = min(2*n, maxDrafts)
		session := c.session
		c.mu.Unlock()
		d, err := c.do(ctx, &wire.Command{Do: wire.Draft, Count: n, Mode: mode(0)})
		if err != nil {
			return names.Attr{}, err
		}
		c.mu.Lock()
		if c.session == session {
			c.drafts = append(c.drafts, d.Files...)
		}
		c.mu.Unlock()
	}
}
