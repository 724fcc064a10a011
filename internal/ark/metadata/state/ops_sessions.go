package state

import (
	"cmp"
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func (t txn) openSession(c *wire.Command) *wire.Result {
	if slices.Contains(t.evicted, c.ID) {
		return &wire.Result{NoSession: true, Evicted: true}
	}
	t.lastSession++
	t.sessions[t.lastSession], t.lastActive[t.lastSession] = &session{ID: t.lastSession, Seen: t.logged()}, time.Now()
	t.sessions[t.lastSession].describe(c, t.logged())
	return &wire.Result{Session: t.lastSession, Time: t.logged() * microseconds, Lease: t.renew(t.lastSession)}
}

func (t txn) keepAlive(c *wire.Command) *wire.Result {
	return &wire.Result{Time: t.logged() * microseconds, Lease: t.renew(c.Session)}
}

// renew extends a session's write lease, and returns its end.
func (t txn) renew(id uint64) int64 {
	s := t.sessions[id]
	if s == nil {
		return 0
	}
	s.Lease = max(s.Lease, max(t.reservedUntil, t.logged()*microseconds)+WriteLease.Microseconds())
	return s.Lease
}

// updateOpenFiles pins, unpins and closes files, and keeps the session alive.
func (t txn) updateOpenFiles(c *wire.Command) *wire.Result {
	s, h, contents := sessionOf(c), cmp.Or(c.OpenFiles, &wire.OpenFileChanges{}), t.contents()
	contents.LateWrites = t.cluster.Level >= topology.LevelLeases
	for _, id := range h.Used {
		t.caches().Use(t.now, id)
	}
	for _, id := range h.Pin {
		t.pins().Pin(s, id)
	}
	for _, id := range h.Unpin {
		t.pins().Unpin(s, id)
		t.caches().Use(t.now, id)
	}
	for _, id := range h.Close {
		_ = contents.Close(s, id) // it fails only if the file is not open
	}
	for _, id := range h.Abandon {
		contents.Abandon(s, id)
		_ = contents.Close(s, id) // likewise
	}
	d := t.describe(c, nil, c.Inode)
	d.Time, d.Lease = t.logged()*microseconds, t.renew(c.Session)
	return d
}

// closeSession closes a bounded number of the session's files, and sets More if some remain. Its locks are released last, so
// that their next owner finds the file awaiting length recovery. The leader's command has no effect if the lease has been
// renewed since the leader read Until.
func (t txn) closeSession(c *wire.Command) *wire.Result {
	id, one, more := namespace.Session(c.ID), t.sessions[c.ID], false
	leased := t.fencesWriters() && one != nil
	if c.Session == 0 && one != nil {
		if leased && c.Until != one.Lease {
			return &wire.Result{}
		}
		if !one.Ended && t.cfg.SessionExpired != nil {
			t.cfg.SessionExpired(one.ID, one.label())
		}
	}
	if leased {
		one.Ended, one.saved = true, false
		t.contents().AbandonAll(id, closeBatch)
		more = t.pins().CloseSession(id, closeBatch)
	}
	if t.tracksLineage() {
		namespace.RecoveryOf(t.names).Touch(t.now, id, closeBatch)
	}
	more = t.contents().CloseSession(id, closeBatch) || more
	if !more {
		namespace.LocksOf(t.names).CloseSession(id)
		t.nameLeases().ReleaseAll(t.now, id)
		t.delegations().End(t.now, func(d namespace.Delegation) bool { return d.Session == id })
		delete(t.sessions, c.ID)
		delete(t.lastActive, c.ID)
	}
	return &wire.Result{More: more}
}

// evict stops a session from renewing any lease or delegation. It keeps its locks until the reaper has fenced it.
func (t txn) evict(c *wire.Command) *wire.Result {
	s := t.sessions[c.ID]
	if s == nil {
		return &wire.Result{Error: namespace.NotFound}
	}
	if !s.Evicted {
		s.Evicted, s.saved = true, false
		t.evicted = append(slices.Clone(t.evicted[max(0, len(t.evicted)+1-maxEvicted):]), s.ID)
	}
	t.nameLeases().RecallAll(namespace.Session(s.ID))
	for _, d := range slices.Collect(t.delegations().All) {
		if d.Session == namespace.Session(s.ID) {
			t.delegations().Recall(d.Dir)
		}
	}
	return &wire.Result{}
}
