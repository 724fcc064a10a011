package topology

import (
	"slices"
)

// AllDisks stands for every disk of a server.
const AllDisks = -1

// Exclusion keeps the replicas of a live server out of their chains. The zero value excludes nothing.
type Exclusion struct {
	Server uint16
	Disk   int    // or AllDisks
	Peer   uint16 // if not 0, it applies only to the chains that include this server too
}

// Covers reports whether the exclusion applies to a disk, in some chains or in all.
func (e Exclusion) Covers(s Slot) bool {
	return e.Server != 0 && s.Server() == e.Server && (e.Disk == AllDisks || e.Disk == int(s.Disk()))
}

// Exclude replaces the exclusion. The reports of its targets are ignored, so they are evicted when their leases have
// expired. A target is spared while no other server has a live, up-to-date replica of its chain.
func (j *Coordinator) Exclude(e Exclusion) {
	if e == j.exclusion {
		return
	}
	j.exclusion = e
	for disk := range MaxDisks {
		j.dropReportSet(SlotOf(e.Server, uint8(disk))) // so that its chains are looked at
	}
}

// applyExclusion marks the members of a chain whose reports are to be ignored.
func (j *Coordinator) applyExclusion(now int64, c *Chain) {
	e := j.exclusion
	isPeer := func(m Member) bool { return m.Target.Slot().Server() == e.Peer && m.State <= Syncing }
	for _, m := range c.Members {
		h := j.targets[m.Target]
		if h == nil {
			continue
		}
		excluded := e.Covers(m.Target.Slot()) && (e.Peer == 0 || slices.ContainsFunc(c.Members, isPeer)) &&
			slices.ContainsFunc(c.Members, func(o Member) bool { return j.canReplace(now, c, o, h) })
		if excluded && !h.excluded {
			j.dropReportSet(m.Target.Slot())
		}
		h.excluded = excluded
	}
}

// canReplace reports whether a chain can do without the excluded target h, thanks to member m. In a read-only chain, m
// may be waiting for a resync although it has every write; that resync never ends if h is unreachable.
func (j *Coordinator) canReplace(now int64, c *Chain, m Member, h *targetState) bool {
	if m.Target.Slot().Server() == j.exclusion.Server || !j.Confirmed(now, m) {
		return false
	}
	if m.State == Syncing {
		m.interrupt()
	}
	other := j.targets[m.Target]
	return m.State == Serving || (c.Restored == 0 && c.current(m, other) && !other.Fresh.behind(h.Fresh))
}

// Stall is a replica that waits for the next one in its chain, although both send heartbeats.
type Stall struct{ From, To Slot }

// TakeStalls returns what [Coordinator.Decide] has found since the last call.
func (j *Coordinator) TakeStalls() []Stall {
	stalls := j.stalls
	j.stalls = nil
	return stalls
}

// noteStall records the last stall of a chain: the members before it wait only because of that one.
func (j *Coordinator) noteStall(now int64, c *Chain) {
	for _, m := range slices.Backward(c.Members) {
		h, next := j.recentReport(now, m), c.Successor(m.Target)
		if h == nil || h.Unresponsive == 0 || h.Unresponsive != next.Target || h.Chain != c.Version {
			continue
		}
		if j.isLive(now, m) && j.isLive(now, next) && j.recentReport(now, next) != nil {
			j.stalls = append(j.stalls, Stall{m.Target.Slot(), next.Target.Slot()})
		}
		return
	}
}
