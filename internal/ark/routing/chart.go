// Package routing knows the way to everybody: it follows the fleet that the masters agree on, and has links to its
// servers. Clients and storage servers have one.
package routing

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// Chart is what a process knows. Any goroutine may use it.
type Chart struct {
	given   []string
	masters atomic.Pointer[addresses]
	dialer  *wire.Dialer
	at      atomic.Uint32 // the master that answered last
	leads   atomic.Uint32 // the one that led

	mu      sync.Mutex // what follows
	links   map[string]*wire.Link
	fleet   topology.Fleet
	changed chan struct{} // closed when the fleet changes
	tenures map[topology.TargetID]tenure
	closed  bool
}

// New returns a chart that knows the addresses of some masters. It learns the others from them.
func New(masters []string, d *wire.Dialer) *Chart {
	c := &Chart{given: masters, dialer: d, links: make(map[string]*wire.Link), changed: make(chan struct{}), tenures: make(map[topology.TargetID]tenure)}
	c.masters.Store(&addresses{masters, masters})
	return c
}

// Run follows the fleet until ctx ends. It asks two masters: one that is cut off says nothing, like one that has no
// news.
func (c *Chart) Run(ctx context.Context) {
	var both sync.WaitGroup
	for i := range 2 {
		both.Go(func() { c.follow(ctx, i) })
	}
	both.Wait()
}

// follow does so at one master, and goes on to the one after the next if that fails.
func (c *Chart) follow(ctx context.Context, at int) {
	for wait := pause; ctx.Err() == nil; {
		f, changed := c.Fleet()
		masters := c.masters.Load().all
		if len(masters) == 1 && at%2 == 1 {
			select {
			case <-changed:
			case <-time.After(pollTime):
			case <-ctx.Done():
			}
			continue
		}
		var n topology.Fleet
		one := wire.WithIdleTimeout(ctx, pollTime+tryTime)
		err := c.Link(masters[at%len(masters)]).Poll(one, wire.Follow, &wire.Since{FileSystem: f.ID, Rev: f.Rev, WaitMs: pollTime.Milliseconds()}, &n, pollTime)
		one.Cancel()
		if err == nil {
			c.merge(n)
			wait = pause
			continue
		}
		at += 2
		select {
		case <-time.After(wait):
			wait = min(2*wait, longest)
		case <-ctx.Done():
		}
	}
}

// Fleet is the fleet as last heard, and what is closed when there is news.
func (c *Chart) Fleet() (topology.Fleet, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.fleet, c.changed
}

func (c *Chart) merge(n topology.Fleet) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.Rev > c.fleet.Rev && (c.fleet.ID == 0 || n.ID == c.fleet.ID) {
		for _, id := range left(&c.fleet, n.Chains) {
			if s, ok := c.fleet.Server(id); ok && c.links[s.Addr] != nil {
				go c.links[s.Addr].Probe() // it may be cut off, or only have lost one disk
			}
		}
		c.fleet.Merge(n)
		c.endTenuresLocked()
		close(c.changed)
		c.changed = make(chan struct{})
	}
	if n.ID == c.fleet.ID && n.Rev == c.fleet.Rev {
		c.learn(&c.fleet, n.Masters)
	}
}

// left is the servers that no longer have a whole copy of one of these chains.
func left(old *topology.Fleet, now []topology.Chain) (servers []uint16) {
	for i := range now {
		if int(now[i].ID) >= len(old.Chains) {
			continue
		}
		for _, m := range old.Chains[now[i].ID].Members {
			is, _ := now[i].Member(m.Target)
			if id := m.Target.Slot().Server(); m.State == topology.Serving && is.State != topology.Serving && !slices.Contains(servers, id) {
				servers = append(servers, id)
			}
		}
	}
	return servers
}

// Refresh brings the chart up to date with everything that has been agreed on before.
func (c *Chart) Refresh(ctx context.Context) error {
	f, _ := c.Fleet()
	var n topology.Fleet
	if err := c.Call(ctx, wire.Follow, &wire.Since{FileSystem: f.ID, Rev: f.Rev}, &n); err != nil {
		return err
	}
	c.merge(n)
	return nil
}

// Link leads to an address.
func (c *Chart) Link(addr string) *wire.Link {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.links[addr]
	if l == nil {
		l = wire.NewLink(addr, c.dialer)
		if c.closed {
			l.Close()
		}
		c.links[addr] = l
	}
	return l
}

// Server is the link to a server of the fleet; nil if there is none.
func (c *Chart) Server(id uint16) *wire.Link {
	f, _ := c.Fleet()
	s, ok := f.Server(id)
	if !ok {
		return nil
	}
	return c.Link(s.Addr)
}

// Close ends all links.
func (c *Chart) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	for _, l := range c.links {
		l.Close()
	}
}

// Call asks one master after the other until one has answered, or ctx ends. A command has to be one that may come
// twice. answer is nil, or points to a zero value.
func (c *Chart) Call(ctx context.Context, k wire.Kind, v, answer any) error {
	return search{chart: c, at: &c.at, hedgeAfter: callHedge, kind: k, request: v}.run(ctx, c.at.Load(), answer)
}

// FollowLeader has Call begin with the server that last answered Lead, which saves forwarding.
func (c *Chart) FollowLeader() { c.at.Store(c.leads.Load()) }

// Lead is Call for what only the master can answer that leads.
func (c *Chart) Lead(ctx context.Context, k wire.Kind, v, answer any) error {
	return search{chart: c, at: &c.leads, hedgeAfter: leadHedge, kind: k, request: v}.run(ctx, c.leads.Load(), answer)
}
