package routing

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/wire"
)

// lookups chooses the metadata server for a read. Any of them answers linearizably, but a follower has to ask the
// leader first. So reads go to the preferred server while that is fast, and otherwise to the one that should be.
type lookups struct {
	recent atomic.Int64 // the moving average of their duration
	speeds Speeds       // by index in addresses.all
}

// Lookup is Call for a read.
func (c *Router) Lookup(ctx context.Context, k wire.Kind, v, answer any) error {
	l, began := &c.lookups, time.Now()
	s := search{router: c, preferred: &c.preferred, hedgeAfter: callHedge, kind: k, request: v}
	first := c.preferred.Load()
	if fastest, ok := c.fastest(); ok {
		first, s.preferred = uint32(fastest), new(atomic.Uint32) // commands stay with the preferred server
	}
	measured := l.speeds.Begin(uint16(first), 0)
	err := s.run(ctx, first, answer)
	measured.End(err == nil)
	recent := l.recent.Load()
	l.recent.Store(recent + (int64(min(time.Since(began), 4*spreadAfter))-recent)/8)
	return err
}

// fastest returns the index of the best metadata server, or false if the preferred one is to be asked.
func (c *Router) fastest() (best uint16, ok bool) {
	if c.lookups.recent.Load() < int64(spreadAfter) {
		return 0, false
	}
	known, lowest := c.masters.Load(), math.Inf(1)
	for i, addr := range known.all {
		if !slices.Contains(known.members, addr) { // a seed may be another name of a member
			continue
		}
		if link := c.Link(addr); link.Suspect() || link.DialFailed(spreadPause) {
			continue
		}
		if cost := c.lookups.speeds.Cost(uint16(i), 0); cost < lowest {
			best, lowest, ok = uint16(i), cost, true
		}
	}
	return best, ok
}
