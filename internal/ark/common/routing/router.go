// Package routing finds servers: it watches the cluster topology on the metadata servers, and keeps a link to each
// server. Every client and storage server has a [Router].
package routing

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/concurrent"
)

// Router is a process's view of the cluster. It is safe for concurrent use.
type Router struct {
	seeds      []string
	masters    atomic.Pointer[addresses]
	dialer     *wire.Dialer
	preferred  atomic.Uint32 // index of the metadata server that responded last
	leader     atomic.Uint32 // index of the last known leader
	leaderAddr atomic.Pointer[string]
	hedges     concurrent.Semaphore

	// Enforce, if set before the first request, gets each new topology with the router locked. It then has to give the
	// denials to the dialer.
	Enforce func(topology.Cluster)

	// Reads and Uploads have the speeds of the storage servers, for reads and for transfers between servers.
	Reads, Uploads Speeds
	speedTest      atomic.Pointer[detector.SpeedTest]
	waits          waitLog
	lookups        lookups

	mu      sync.Mutex // guards the fields below
	links   map[linkKey]*wire.Link
	cluster topology.Cluster
	changed chan struct{} // closed when the topology changes
	serving map[topology.TargetID]servingContext
	closed  bool
}

type linkKey struct {
	addr       string
	background bool
}

// New returns a router with the addresses of some metadata servers. It learns the others from them.
func New(masters []string, d *wire.Dialer) *Router {
	c := &Router{
		seeds: masters, dialer: d, links: make(map[linkKey]*wire.Link), changed: make(chan struct{}),
		serving: make(map[topology.TargetID]servingContext), hedges: make(chan struct{}, maxHedges),
	}
	c.masters.Store(&addresses{masters, masters})
	c.leaderAddr.Store(new(""))
	return c
}

// Run watches the topology until ctx ends. It polls two metadata servers, because a partitioned one looks the same as
// one without changes.
func (c *Router) Run(ctx context.Context) { concurrent.Each(2, 2, func(i int) { c.follow(ctx, i) }) }

// follow polls one metadata server, and skips ahead by two when that fails, so the two pollers never meet. A seed may
// be another name of any member, so it is polled only after the members have failed, and only once.
func (c *Router) follow(ctx context.Context, first int) {
	for at, wait := first, minBackoff; ctx.Err() == nil; {
		f, changed := c.Cluster()
		members := c.masters.Load().members
		masters := union(members, c.seeds)
		if at >= len(masters) {
			at = first
		}
		if at >= len(masters) {
			select {
			case <-changed:
			case <-time.After(pollTime):
			case <-ctx.Done():
			}
			continue
		}
		var n topology.Cluster
		one := wire.WithIdleTimeout(ctx, pollTime+attemptTimeout)
		err := c.Link(masters[at]).Poll(one, wire.KindWatch, &wire.WatchRequest{FileSystem: f.ID, Rev: f.Rev, WaitMs: pollTime.Milliseconds()}, &n, pollTime)
		one.Cancel()
		if err == nil {
			c.merge(n)
			wait = minBackoff
			if at >= len(members) {
				at = first
			}
			continue
		}
		at += 2
		concurrent.Sleep(ctx, wait)
		wait = min(2*wait, maxBackoff)
	}
}

// Cluster returns the last known topology, and a channel that is closed when it changes.
func (c *Router) Cluster() (topology.Cluster, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cluster, c.changed
}

func (c *Router) merge(n topology.Cluster) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.Rev > c.cluster.Rev && (c.cluster.ID == 0 || n.ID == c.cluster.ID) {
		for _, id := range stoppedServing(&c.cluster, n.Chains) {
			if s, ok := c.cluster.Server(id); ok && c.links[linkKey{addr: s.Addr}] != nil {
				go c.links[linkKey{addr: s.Addr}].Probe() // it may be partitioned, or only have lost one disk
			}
		}
		c.cluster.Merge(n)
		if c.Enforce != nil {
			c.Enforce(c.cluster)
		} else if n.Denied != nil && c.dialer.TLS != nil {
			c.dialer.TLS.Deny(n.Denied.Keys())
		}
		c.cancelNotServingLocked()
		c.leaveAvoided(n.Servers)
		close(c.changed)
		c.changed = make(chan struct{})
	}
	if n.ID == c.cluster.ID && n.Rev == c.cluster.Rev {
		c.learn(&c.cluster, n.Masters)
	}
}

// stoppedServing returns the servers whose replica of one of these chains no longer serves.
func stoppedServing(old *topology.Cluster, now []topology.Chain) (servers []uint16) {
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

// Restores returns those of the topology.
func (c *Router) Restores() topology.Restores {
	f, _ := c.Cluster()
	return f.Restores
}

// Refresh fetches all topology changes that were committed before the call.
func (c *Router) Refresh(ctx context.Context) error {
	f, _ := c.Cluster()
	var n topology.Cluster
	if err := c.Call(ctx, wire.KindWatch, &wire.WatchRequest{FileSystem: f.ID, Rev: f.Rev}, &n); err != nil {
		return err
	}
	c.merge(n)
	return nil
}

// Link returns the link to an address.
func (c *Router) Link(addr string) *wire.Link { return c.link(linkKey{addr: addr}) }

func (c *Router) link(k linkKey) *wire.Link {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.links[k]
	if l == nil {
		l = wire.NewLink(k.addr, c.dialer)
		if c.closed {
			l.Close()
		}
		c.links[k] = l
	}
	return l
}

// Server returns the link to a server; nil if the server is unknown.
func (c *Router) Server(id uint16) *wire.Link { return c.serverLink(id, linkKey{}) }

// Background is like Server, but the link has connections of its own, so that no client's request queues behind its
// transfers.
func (c *Router) Background(id uint16) *wire.Link { return c.serverLink(id, linkKey{background: true}) }

func (c *Router) serverLink(id uint16, k linkKey) *wire.Link {
	f, _ := c.Cluster()
	s, ok := f.Server(id)
	if !ok {
		return nil
	}
	k.addr = s.Addr
	link := c.link(k)
	link.Widen(len(s.Disks)) // so that one process can keep them all busy
	return link
}

// Close closes all links.
func (c *Router) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	for _, l := range c.links {
		l.Close()
	}
}

// Call tries the metadata servers in turn until one responds, or ctx ends. The request must be safe to deliver twice.
// answer is nil, or points to a zero value.
func (c *Router) Call(ctx context.Context, k wire.Kind, v, answer any) error {
	return search{router: c, preferred: &c.preferred, hedgeAfter: callHedge, kind: k, request: v}.run(ctx, c.preferred.Load(), answer)
}

// FollowLeader makes Call start with the server that last responded to CallLeader, which saves forwarding.
func (c *Router) FollowLeader() { c.preferred.Store(c.leader.Load()) }

// CallLeader is Call for requests that only the metadata leader serves.
func (c *Router) CallLeader(ctx context.Context, k wire.Kind, v, answer any) error {
	s := search{router: c, preferred: &c.leader, hedgeAfter: leadHedge, forLeader: true, kind: k, request: v}
	return s.run(ctx, c.leader.Load(), answer)
}

// Leader returns the address that has last answered CallLeader; empty if there is none.
func (c *Router) Leader() string { return *c.leaderAddr.Load() }
