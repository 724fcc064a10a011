package client

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/common/recent"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// leases acquires, renews and releases the client's leases on names, in the background. One command is in flight at a
// time, and runs until it is answered, so grants and releases take effect in order.
type leases struct {
	c *Client

	mu       sync.Mutex // guards the fields below, all values of type lease, and Names
	held     map[namespace.Lease]*lease
	wanted   map[namespace.Lease]bool // until the answer
	refused  recent.Map[namespace.Lease, time.Time]
	releases []namespace.Lease
	updating bool // update is running
	renewing bool // renew is running
}

// lease is one grant. A later grant of the same namespace.Lease is another value, and revives nothing.
type lease struct {
	namespace.Lease
	session     *session
	until, used time.Time // by Config.LeaseClock
	dropped     bool
}

// isHeld reports whether a lease, which may be nil, can still be renewed.
func (l *lease) isHeld() bool { return l != nil && !l.dropped && !l.session.ended.Load() }

func (ls *leases) init(c *Client) {
	ls.c, ls.refused.Limit = c, namespace.MaxSessionLeases
	ls.held, ls.wanted = make(map[namespace.Lease]*lease), make(map[namespace.Lease]bool)
}

// wantLocked asks for a lease, unless it is held or would be refused.
func (ls *leases) wantLocked(l namespace.Lease) {
	refusedAt, _ := ls.refused.Get(l)
	if ls.wanted[l] || ls.held[l] != nil || time.Since(refusedAt) < namespace.LeaseContentionMs*time.Millisecond {
		return
	}
	inUse := len(ls.held) + len(ls.wanted) + len(ls.releases)
	if inUse < namespace.MaxSessionLeases && ls.c.Level() >= topology.LevelLeases {
		ls.wanted[l] = true
		ls.startUpdateLocked()
	}
}

// dropLocked stops using a lease, and releases it.
func (ls *leases) dropLocked(l *lease) {
	l.dropped = true
	delete(ls.held, l.Lease)
	if !l.session.ended.Load() {
		ls.releases = append(ls.releases, l.Lease)
		ls.startUpdateLocked()
	}
}

func (ls *leases) startUpdateLocked() {
	if !ls.updating {
		ls.updating = ls.c.background(ls.update)
	}
}

// update sends the queued changes until there are none.
func (ls *leases) update() {
	c := ls.c
	for changes := ls.nextChanges(); changes != nil; changes = ls.nextChanges() {
		var granted []namespace.Lease
		sent := c.cfg.LeaseClock()
		s, err := c.ensureSession(c.ctx)
		if err == nil {
			// If this fails, the servers revoke the leases when they are in the way.
			cmd := &wire.Command{Op: wire.OpUpdateLeases, Leases: changes}
			d, _ := c.send(c.ctx, s, cmd)
			if d != nil {
				granted = d.Leases
			}
		}
		ls.noteGrants(s, changes.Acquire, granted, sent)
		c.sleep(leaseBatchWait)
	}
}

// nextChanges takes the queued changes. If it returns nil, update has to end.
func (ls *leases) nextChanges() *wire.LeaseChanges {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.updating = len(ls.wanted)+len(ls.releases) > 0
	if !ls.updating {
		return nil
	}
	changes := &wire.LeaseChanges{Release: ls.releases, Acquire: slices.Collect(maps.Keys(ls.wanted))}
	ls.releases = nil
	return changes
}

// noteGrants records the answer to a command that was sent at the given time.
func (ls *leases) noteGrants(s *session, asked, granted []namespace.Lease, sent time.Time) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, l := range granted {
		ls.held[l] = &lease{Lease: l, session: s, until: sent.Add(wire.NameLease), used: sent}
	}
	for _, l := range asked {
		delete(ls.wanted, l)
		if ls.held[l] == nil {
			ls.refused.Set(l, time.Now())
		}
	}
	if len(granted) > 0 && !ls.renewing {
		ls.renewing = ls.c.background(ls.renew)
	}
}

// renew keeps the leases for as long as they are used, and answers recalls. It ends when there are none.
func (ls *leases) renew() {
	c := ls.c
	for asked := ls.toRenew(); len(asked) > 0 && c.ctx.Err() == nil; asked = ls.toRenew() {
		s, sent := asked[0].session, c.cfg.LeaseClock()
		var answer wire.LeasesResponse
		ctx, cancel := context.WithTimeout(c.ctx, wire.NameLease)
		request := &wire.LeasesRequest{FileSystem: c.Cluster().ID, Session: s.id}
		err := c.router.Call(ctx, wire.KindLeases, request, &answer)
		cancel()
		if err != nil {
			c.sleep(longWait)
			continue
		}
		ls.noteRenewal(asked, &answer, sent)
		if answer.Recalled { // so are the answers until the release is committed
			c.sleep(firstWait)
		}
	}
}

// toRenew drops the leases that are idle or lost, and returns the others. If there are none, renew has to end.
func (ls *leases) toRenew() (all []*lease) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	now := ls.c.cfg.LeaseClock()
	for _, l := range ls.held {
		if l.isHeld() && now.Sub(l.used) < leaseIdle {
			all = append(all, l)
		} else {
			ls.dropLocked(l)
		}
	}
	ls.renewing = len(all) > 0
	return all
}

// noteRenewal records the answer to a request that was sent at the given time, after the asked leases were granted.
func (ls *leases) noteRenewal(asked []*lease, answer *wire.LeasesResponse, sent time.Time) {
	kept := make(map[namespace.Lease]bool, len(answer.Held))
	for _, l := range answer.Held {
		kept[l] = true
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, l := range asked {
		switch {
		case !kept[l.Lease]:
			ls.refused.Set(l.Lease, time.Now())
			ls.dropLocked(l)
		case !answer.Recalled && l.session.isAliveAt(sent): // a session's expiry recalls nothing
			l.until = sent.Add(wire.NameLease)
		}
	}
}

// abandon stops using all leases before the session is closed.
func (ls *leases) abandon() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, l := range ls.held {
		l.dropped = true
	}
}
