package masters

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// trashKeeper drops the oldest entries of the trash when their time is over, or space is short.
//
// It drops only what it has known to be there for Config.KeepRemoved. Their readers have pinned them by then, so they are collected
// at once. A write to a full chain waits meanwhile; see wire.HeartbeatResponse.Reclaimable.
type trashKeeper struct {
	l       *leader
	epoch   uint64
	seen    []trashMark // oldest first; at most the first is old enough
	dropped namespace.TrashID
	owed    int64 // bytes still to be freed for the last shortage

	freeing atomic.Pointer[time.Time] // when dropped data were last seen to await collection; nil: never
	starved atomic.Bool               // a storage server has a write waiting
}

type trashMark struct {
	last uint64 // namespace.TrashTotals.Last
	at   time.Time
}

func (k *trashKeeper) run(ctx context.Context) {
	for sleep(ctx, sweepEvery) {
		for !k.l.rolledBack.Load() && k.step(ctx) {
		}
	}
}

// step drops a batch, and reports whether there may be more.
func (k *trashKeeper) step(ctx context.Context) bool {
	v := k.l.m.state.read()
	defer v.release()
	if k.epoch != v.cluster.Epoch {
		k.epoch, k.seen, k.dropped = v.cluster.Epoch, nil, namespace.TrashID{}
	}
	if k.freedWithin(reclaimTime) && namespace.GarbageOf(v.names).HasExpired() && k.l.sweeper.deferred.Load() == 0 {
		k.freeing.Store(new(time.Now()))
	}
	if k.owed <= 0 {
		k.owed = k.shortage(v)
	}
	short := k.owed > 0 || v.cluster.MetadataFull
	items, frees := k.choose(v)
	if len(items) < wire.MaxItems {
		k.owed = 0
	}
	if len(items) == 0 {
		return false
	}
	if _, err := k.l.call(ctx, &wire.Command{Op: wire.OpDropTrash, Level: sharing, Items: items, All: true}); err != nil {
		return false
	}
	if k.dropped = items[len(items)-1].ID; frees {
		k.freeing.Store(new(time.Now()))
	}
	if short {
		k.l.m.cfg.Logger.Warn("space is short: the oldest entries of the trash are deleted early", "entries", len(items), "left", v.trash().Totals().Entries-int64(len(items)))
	}
	return len(items) == wire.MaxItems && !v.cluster.MetadataFull // the database shrinks only later
}

func (k *trashKeeper) freedWithin(d time.Duration) bool {
	at := k.freeing.Load()
	return at != nil && time.Since(*at) < d
}

func hasData(all namespace.TrashTotals) bool { return all.Frees > 0 || all.Counting > 0 }

// reclaimable returns wire.HeartbeatResponse.Reclaimable.
func (k *trashKeeper) reclaimable() bool {
	s := k.l.m.state
	s.mu.RLock()
	defer s.mu.RUnlock()
	return hasData(s.trash().Totals()) || k.freedWithin(reclaimTime)
}

// shortage returns the bytes to free.
func (k *trashKeeper) shortage(v *value) int64 {
	starved := k.starved.Swap(false)
	if !hasData(v.trash().Totals()) || k.freedWithin(reclaimPause) { // the heartbeats may not show that yet
		return 0
	}
	k.l.mu.Lock()
	defer k.l.mu.Unlock()
	return missingSpace(&v.cluster, k.l.seen, starved)
}

// missingSpace returns the bytes to free beyond those that the disks are releasing, however long they take for that. One full disk
// counts only if a write is starved: new files avoid it anyway.
func missingSpace(f *topology.Cluster, seen map[uint16]*serverReport, starved bool) int64 {
	space := spaceOf(f, seen)
	low := int64(space.Total / trashFreeShare)
	if missing := low - int64(space.Free); missing > 0 || starved && anyStaysFull(seen) {
		return max(missing, 0) + low/2 + 1
	}
	return 0
}

func anyStaysFull(seen map[uint16]*serverReport) bool {
	for _, s := range seen {
		if slices.ContainsFunc(s.disks, func(d wire.DiskState) bool { return d.Full && d.Free+d.Releasing < ReserveBytes }) {
			return true
		}
	}
	return false
}

// choose returns the entries to drop now, and whether they have data.
func (k *trashKeeper) choose(v *value) (items []wire.TrashItem, frees bool) {
	aged := k.age(v.trash().Totals().Last)
	for e := range v.trash().After(k.dropped) {
		if len(items) == wire.MaxItems || e.ID.Seq > aged || k.owed <= 0 && !v.cluster.MetadataFull && !k.isOver(&e, v.cluster.Policy.TrashMs) {
			break
		}
		if k.owed -= e.Frees; e.Counting {
			k.owed = 0 // it may be enough
		}
		items, frees = append(items, wire.TrashItem{ID: e.ID}), frees || e.Frees > 0 || e.Counting
	}
	return items, frees
}

// age returns the last sequence number that was seen Config.KeepRemoved ago.
func (k *trashKeeper) age(last uint64) uint64 {
	keep := k.l.m.cfg.KeepRemoved
	for len(k.seen) > 1 && time.Since(k.seen[1].at) >= keep {
		k.seen = k.seen[1:]
	}
	if n := len(k.seen); n == 0 || k.seen[n-1].last != last {
		k.seen = append(k.seen, trashMark{last, time.Now()})
	}
	if time.Since(k.seen[0].at) < keep {
		return 0
	}
	return k.seen[0].last
}

// isOver reports whether an entry has been kept long enough. While the trash is off, none has.
func (k *trashKeeper) isOver(e *namespace.TrashEntry, keepMs int64) bool {
	clock, since := &k.l.m.state.clock, time.UnixMilli(e.By.At)
	if since.Sub(clock.now()) > clockJump { // the clock was wrong, so the period counts from its correction
		since = time.Time{}
	}
	return keepMs > 0 && clock.HasPassed(since, time.Duration(keepMs)*time.Millisecond)
}
