package leader

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/platform/concurrent"
)

// trashCollector drops the entries of the trash when their time is over, or earlier when their space is needed
// (pressure.go, trashtrim.go).
//
// What it has known to be there for registry.pinTime is collected at once, as its readers have pinned it by then.
type trashCollector struct {
	*registry
	quarantined atomic.Bool // an entry is in quarantine

	epoch      uint64
	quarantine bool              // the entries from before the epoch are kept
	seenAt     time.Time         // when the last sequence number was seen
	seen, aged uint64            // that number, and the last one that is old enough
	expired    namespace.TrashID // up to which there are only records, and entries in quarantine
	held       namespace.TrashID // up to which no entry is in quarantine
	forgotten  namespace.TrashID // up to which there are only entries in quarantine

	garbage     garbageMeter
	neededSince time.Time // from when the disks have asked for space without a pause
	loggedAt    time.Time
}

func (k *trashCollector) run(ctx context.Context) {
	k.neededSince = time.Now()
	for concurrent.Sleep(ctx, trimEvery) {
		for !k.rolledBack.Load() && k.step(ctx) {
		}
	}
}

// step drops a batch, and reports whether there may be more.
func (k *trashCollector) step(ctx context.Context) bool {
	v := k.state.Read()
	defer v.Release()
	quarantine := !k.quarantineEnd(v.Cluster().Epoch).IsZero()
	if k.epoch != v.Cluster().Epoch || k.quarantine != quarantine {
		var start namespace.TrashID
		k.epoch, k.quarantine, k.expired, k.held, k.forgotten = v.Cluster().Epoch, quarantine, start, start, start
		k.seen, k.aged = 0, 0
	}
	k.quarantined.Store(quarantine && k.holdsAny(v))
	garbage := k.garbage.measure(v)
	k.registry.mu.Lock()
	needs := k.registry.assessSpace(v.Cluster(), garbage, v.Trash().Totals())
	k.registry.mu.Unlock()
	if time.Since(k.seenAt) >= k.registry.pinTime() {
		k.aged, k.seen, k.seenAt = k.seen, v.Trash().Totals().Last, time.Now()
	}
	if len(needs) == 0 {
		k.neededSince = time.Now()
	} else {
		k.trim(ctx, needs)
	}
	more := k.expire(ctx, v)
	return k.forget(ctx, v) || more
}

// expire drops a batch of entries whose time is over.
func (k *trashCollector) expire(ctx context.Context, v *state.View) (more bool) {
	period := time.Duration(v.Cluster().Policy.TrashMs) * time.Millisecond
	return k.sweep(ctx, v, &k.expired, namespace.FateExpired, func(e *namespace.TrashEntry) (drop, pass bool) {
		return k.mayDrop(e) && period > 0 && k.isOlder(e, period), !k.mayDrop(e)
	})
}

// forget deletes a batch of records that no restore needs any more. Those of early drops stay to be shown.
func (k *trashCollector) forget(ctx context.Context, v *state.View) (more bool) {
	all := v.Trash().Totals()
	period := time.Duration(cmp.Or(v.Cluster().Policy.TrashMs, topology.DefaultTrashMs)) * time.Millisecond
	judge := func(e *namespace.TrashEntry) (drop, pass bool) {
		if e.Fate == namespace.FateKept {
			return false, !k.mayDrop(e)
		}
		unneeded := all.Entries == 0 && e.Fate != namespace.FateEarly
		return unneeded || k.isOlder(e, period+max(period, minRecordTime)), false
	}
	return all.Records > 0 && k.sweep(ctx, v, &k.forgotten, namespace.FateKept, judge)
}

// sweep drops entries from a position on, up to the first one that judge neither drops nor passes. It advances the
// position.
func (k *trashCollector) sweep(
	ctx context.Context, v *state.View, at *namespace.TrashID, fate namespace.Fate,
	judge func(*namespace.TrashEntry) (drop, pass bool),
) (more bool) {
	var items []wire.TrashItem
	next := *at
	for e := range v.Trash().After(next) {
		drop, pass := judge(&e)
		if !drop && !pass {
			break
		}
		next = e.ID
		if drop {
			items = append(items, wire.TrashItem{ID: e.ID})
			if len(items) == wire.MaxItems {
				break
			}
		}
	}
	if v.Names().Err() != nil || k.drop(ctx, items, fate) != nil {
		return false
	}
	*at = next
	return len(items) == wire.MaxItems
}

// drop deletes entries. Their files are collected at once if they have aged.
func (k *trashCollector) drop(ctx context.Context, items []wire.TrashItem, fate namespace.Fate) error {
	slices.SortFunc(items, func(a, b wire.TrashItem) int { return a.ID.Compare(b.ID) })
	aged := sort.Search(len(items), func(i int) bool { return items[i].ID.Seq > k.aged })
	for _, part := range [][]wire.TrashItem{items[:aged], items[aged:]} {
		for some := range slices.Chunk(part, wire.MaxItems) {
			c := &wire.Command{Op: wire.OpDropTrash, Items: some, Fate: fate}
			c.All = some[0].ID.Seq <= k.aged
			if _, err := k.Do(ctx, c); err != nil {
				return err
			}
		}
	}
	return nil
}

// mayDrop is false for a record, and for an entry in quarantine. A restored backup has files in its trash that may have
// been put back and extended afterward.
func (k *trashCollector) mayDrop(e *namespace.TrashEntry) bool {
	return e.Fate == namespace.FateKept && (!k.quarantine || !predates(e, k.epoch))
}

// holdsAny reports whether the trash has an entry from before the epoch.
func (k *trashCollector) holdsAny(v *state.View) bool {
	for e := range v.Trash().After(k.held) {
		if e.Fate == namespace.FateKept || !predates(&e, k.epoch) {
			return predates(&e, k.epoch)
		}
		k.held = e.ID
	}
	return false
}

// predates reports whether an entry is from before an epoch, whose sessions all have higher numbers.
func predates(e *namespace.TrashEntry, epoch uint64) bool {
	return uint64(e.By.Session) < epoch<<topology.EpochShift
}

// isOlder reports whether an entry was removed longer ago than a period.
func (k *trashCollector) isOlder(e *namespace.TrashEntry, period time.Duration) bool {
	clock := k.state.Clock()
	return clock.HasPassed(clock.Credible(time.UnixMilli(e.By.At)), period)
}
