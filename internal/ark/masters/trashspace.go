package masters

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// trashSpace gives up entries of the trash early. It does so only while a write or a creation waits for space, only if
// that ends the shortage, and not again before the file system has shown the effect. Otherwise those calls get ENOSPC.
type trashSpace struct {
	chunks, metadata demand

	drops      map[topology.Slot]*earlyDrop // the last one for each disk, and for metadataDisks
	collecting time.Time                    // when the last drop was last seen to await collection
	planAfter  time.Time
	pending    atomic.Bool // there are drops

	mu      sync.Mutex
	hadRoom map[topology.Slot]time.Time // when a disk last ceased to be full
}

// metadataDisks stands for the disks of the metadata servers. No data disk has that slot.
const metadataDisks topology.Slot = 0

// demand is the callers that need one kind of space.
type demand struct {
	waits   atomic.Bool
	refused atomic.Pointer[refusal]
}

// refusal says that the trash can't help until some time, unless it gets another entry.
type refusal struct {
	until time.Time
	last  uint64 // namespace.TrashTotals.Last
}

func (d *demand) isRefused(all namespace.TrashTotals) bool {
	r := d.refused.Load()
	return r != nil && time.Now().Before(r.until) && r.last == all.Last
}

// earlyDrop is what was done about a shortage.
type earlyDrop struct {
	at      time.Time
	missing int64 // before it
	margin  int64
	now     int64     // what is missing since settled
	settled time.Time // when that last changed
}

// mayHelpWrites returns wire.HeartbeatResponse.Reclaimable.
func (s *trashSpace) mayHelpWrites(all namespace.TrashTotals) bool {
	return (all.Frees > 0 || all.Counting > 0 || s.pending.Load()) && !s.chunks.isRefused(all)
}

// mayHelpCreation reports whether a creation should wait for space on the metadata disks, and notes that it does.
func (s *trashSpace) mayHelpCreation(all namespace.TrashTotals) bool {
	helps := (all.Entries > 0 || s.pending.Load()) && !s.metadata.isRefused(all)
	if helps {
		s.metadata.waits.Store(true)
	}
	return helps
}

// noteRoom records that a disk is no longer full. Waiting writes may fill it again before the next step sees that.
func (s *trashSpace) noteRoom(slot topology.Slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hadRoom == nil {
		s.hadRoom = make(map[topology.Slot]time.Time)
	}
	s.hadRoom[slot] = time.Now()
}

func (s *trashSpace) hasHelped(slot topology.Slot, d *earlyDrop) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hadRoom[slot].After(d.at)
}

// isCollecting reports whether the files of the last drop still have their chunks.
func (s *trashSpace) isCollecting(v *value) bool {
	if time.Since(s.collecting) < reclaimPause && namespace.GarbageOf(v.names).HasExpired() && allWritable(&v.cluster) {
		s.collecting = time.Now()
		for _, d := range s.drops {
			d.settled = s.collecting
		}
		return true
	}
	s.collecting = time.Time{}
	return false
}

// relieve acts on the shortages that callers wait for, and reports whether it has, and has to be called again at once.
func (s *trashSpace) relieve(ctx context.Context, k *trashKeeper, v *value) (acted, again bool) {
	writes, creations := s.chunks.waits.Swap(false), s.metadata.waits.Swap(false)
	if !writes && !creations && len(s.drops) == 0 {
		return false, false
	}
	short := k.l.shortages(&v.cluster)
	s.observe(short)
	who := &s.chunks
	if creations && short[metadataDisks].missing > 0 {
		who = &s.metadata
	} else if !writes {
		return false, false
	}
	maps.DeleteFunc(short, func(slot topology.Slot, _ shortage) bool {
		return (slot == metadataDisks) != (who == &s.metadata)
	})
	if len(short) == 0 { // the disks are releasing enough
		return false, false
	}
	coming := s.withhold(short)
	var plan trashPlan
	if began := time.Now(); began.After(s.planAfter) {
		if plan = planRelief(k, v, short); plan.isEmpty() {
			s.planAfter = time.Now().Add(planRest * time.Since(began))
		}
	}
	switch {
	case plan.isEmpty() && !coming:
		until := time.Now().Add(max(refuseTime, time.Until(s.planAfter)))
		who.refused.Store(&refusal{until, v.trash().Totals().Last})
	case plan.isEmpty() || plan.young || v.names.Err() != nil:
	case len(plan.split) > 0:
		who.waits.Store(true)
		return true, k.split(ctx, plan.split) == nil
	default:
		s.drop(ctx, k, v, &plan)
		return true, false
	}
	return false, false
}

// observe follows the effect of earlier drops, and forgets those that no longer matter.
func (s *trashSpace) observe(short map[topology.Slot]shortage) {
	for slot, d := range s.drops {
		missing := short[slot].missing
		if missing == 0 && slot == metadataDisks {
			s.noteRoom(slot)
		}
		if differs(missing, d.now) {
			d.now, d.settled = missing, time.Now()
		}
		if since := time.Since(d.at); since > lateFreeTime || (since > reclaimTime && s.hasHelped(slot, d)) {
			delete(s.drops, slot)
		}
	}
	s.pending.Store(len(s.drops) > 0)
}

func differs(a, b int64) bool { return max(a-b, b-a) > spaceNoise }

// withhold removes the shortages whose last drop has had no effect yet: the file system may report freed space late, or
// another program may be taking it. It reports whether such space can still be expected. A shortage that has returned
// gets a larger margin, so that a stream of writes waits less often.
func (s *trashSpace) withhold(short map[topology.Slot]shortage) (coming bool) {
	for slot, one := range short {
		switch d := s.drops[slot]; {
		case d == nil:
		case s.hasHelped(slot, d):
			one.margin = min(2*d.margin, one.maxMargin)
			short[slot] = one
		case !differs(d.now, d.missing) || time.Since(d.settled) < settleTime:
			coming = coming || time.Since(d.settled) < reclaimTime
			delete(short, slot)
		}
	}
	return coming
}

func (s *trashSpace) drop(ctx context.Context, k *trashKeeper, v *value, plan *trashPlan) {
	for items := range slices.Chunk(plan.drop, wire.MaxItems) {
		if k.drop(ctx, v, items, namespace.FateEarly) != nil {
			return
		}
	}
	now := time.Now()
	if s.drops == nil {
		s.drops = make(map[topology.Slot]*earlyDrop)
	}
	for slot, one := range plan.short {
		s.drops[slot] = &earlyDrop{at: now, missing: one.missing, margin: one.margin, now: one.missing, settled: now}
	}
	s.collecting = now
	s.pending.Store(true)
	k.l.m.cfg.Logger.Warn("entries of the trash were deleted early, because a write is waiting for space; "+
		"see gopherwood ark trash list", "files", plan.size.Files, "bytes", plan.size.Bytes, "first", plan.first)
}

// split turns the entries of trees into entries of the trash.
func (k *trashKeeper) split(ctx context.Context, trees []wire.TrashItem) error {
	for len(trees) > 0 {
		batch := trees[:min(len(trees), wire.MaxItems)]
		d, err := k.l.call(ctx, &wire.Command{Op: wire.OpRestore, Level: sharing, Items: batch})
		if err != nil {
			return err
		}
		done := slices.Index(d.Restored, namespace.RestoredAgain)
		if done < 0 {
			done = len(batch)
		}
		trees = trees[done:]
	}
	return nil
}

// shortage is the space that a disk lacks, in bytes.
type shortage struct {
	missing           int64
	margin, maxMargin int64 // that is freed beyond it, if the trash has that
}

func shortageOf(missing, capacity uint64) shortage {
	return shortage{
		missing: int64(missing), margin: max(minTrashMargin, int64(capacity/marginShare)),
		maxMargin: max(minTrashMargin, int64(capacity/maxMarginShare)),
	}
}

// shortages returns the disks that stay full even with the space that they are releasing.
func (l *leader) shortages(f *topology.Cluster) map[topology.Slot]shortage {
	short, members := make(map[topology.Slot]shortage), l.m.members.get()
	var low []uint64
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, s := range l.seen {
		for i, d := range s.disks {
			if free := d.Free + d.Releasing; d.Full && free < ReserveBytes && s.up() {
				short[topology.SlotOf(id, uint8(i))] = shortageOf(ReserveBytes-free, d.Capacity)
			}
		}
		if s.metadataLow && slices.Contains(members, id) {
			low = append(low, max(s.metadataMissing, 1))
		}
	}
	// A minority of the metadata servers may stay full.
	if n := len(low) - (len(members)-1)/2; n > 0 && f.MetadataFull {
		slices.Sort(low)
		short[metadataDisks] = shortageOf(low[n-1], l.m.MetadataBytes())
	}
	return short
}
