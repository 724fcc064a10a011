package routing

import (
	"context"

	"gopherwood/internal/ark/common/topology"
)

// servingContext is cancelled when a target stops serving.
type servingContext struct {
	ctx context.Context
	end context.CancelFunc
}

// WhileServing returns a context that ends when a target is not serving. It ends requests to a failed disk without
// disturbing other requests to the same server.
func (c *Router) WhileServing(id topology.TargetID) context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	t, ok := c.serving[id]
	if ok {
		return t.ctx
	}
	t.ctx, t.end = context.WithCancel(context.Background())
	if c.servesLocked(id) {
		c.serving[id] = t
	} else {
		t.end()
	}
	return t.ctx
}

func (c *Router) cancelNotServingLocked() {
	for id, t := range c.serving {
		if !c.servesLocked(id) {
			t.end()
			delete(c.serving, id)
		}
	}
}

func (c *Router) servesLocked(id topology.TargetID) bool {
	if int(id.Chain()) >= len(c.cluster.Chains) {
		return false
	}
	m, ok := c.cluster.Chains[id.Chain()].Member(id)
	return ok && m.State == topology.Serving
}
