package topology

import "slices"

// AllDisks stands for every disk of a server.
const AllDisks = -1

// Exclusion keeps the replicas of a live server out of their chains. The zero value excludes nothing.
type Exclusion struct {
	Server uint16
	Disk   int // or AllDisks
	// Peer, if not 0, limits it to the chains that include this server too. One of the two leaves each of them: the one
	// that is further from serving, or else Server.
	Peer uint16
	// Unreachable means that probes between servers fail, so writes that wait for it are not merely slow.
	Unreachable bool
}

// Covers reports whether the exclusion applies to a disk, in some chains or in all.
func (e Exclusion) Covers(s Slot) bool {
	return e.Server != 0 && s.Server() == e.Server && (e.Disk == AllDisks || e.Disk == int(s.Disk()))
}

// appliesTo reports whether the exclusion asks for a member to leave its chain.
func (e Exclusion) appliesTo(c *Chain, m Member) bool {
	if e.Peer == 0 {
		return e.Covers(m.Target.Slot())
	}
	return slices.ContainsFunc(c.Members, func(o Member) bool {
		own, other := m.Target.Slot(), o.Target.Slot()
		return o.State <= Syncing && (e.Covers(own) && other.Server() == e.Peer && o.State <= m.State ||
			e.Covers(other) && own.Server() == e.Peer && o.State < m.State)
	})
}

// Exclude replaces the exclusions, which are in the order of their priority. The reports of their targets are ignored,
// so those are evicted when their leases have expired. A target is spared, or taken back at once, while its chain needs
// it for writes.
func (j *Coordinator) Exclude(all []Exclusion) {
	if slices.Equal(all, j.exclusions) {
		return
	}
	j.exclusions = all
	for _, e := range all {
		for disk := range MaxDisks {
			j.dropReportSet(SlotOf(e.Server, uint8(disk))) // so that its chains are looked at
		}
	}
}

// Excludes reports whether any target of the disks that e covers is really kept out of its chain.
func (j *Coordinator) Excludes(e Exclusion) bool {
	if slices.ContainsFunc(j.exclusions, func(o Exclusion) bool { return o.Server == e.Server }) {
		for t, h := range j.targets {
			if h.excluded && e.Covers(t.Slot()) {
				return true
			}
		}
	}
	return false
}

// applyExclusions marks the members of a chain whose reports are to be ignored.
func (j *Coordinator) applyExclusions(now int64, c *Chain) {
	stall := j.noteStall(now, c)
	for _, m := range c.Members {
		h, slot := j.targets[m.Target], m.Target.Slot()
		if h == nil {
			continue
		}
		h.stalled = slot == stall.From || slot == stall.To || h.stalled && h.excluded
		excluded := j.rank(c, m) < len(j.exclusions) && j.isDispensable(now, c, m)
		if excluded && !h.excluded {
			j.dropReportSet(slot)
		}
		h.excluded = excluded
	}
}

// rank returns the index of the first exclusion that applies to a member, or their number if none does.
func (j *Coordinator) rank(c *Chain, m Member) int {
	if i := slices.IndexFunc(j.exclusions, func(e Exclusion) bool { return e.appliesTo(c, m) }); i >= 0 {
		return i
	}
	return len(j.exclusions)
}

// isDispensable reports whether a chain admits writes without a member, and without those that rank before it. If the
// member blocks all writes anyway, it is enough that the others can be resynced, or that one can take over the reads.
func (j *Coordinator) isDispensable(now int64, c *Chain, m Member) bool {
	h, rank := j.targets[m.Target], j.rank(c, m)
	others := func(qualifies func(Member) bool) int {
		return c.Count(func(o Member) bool {
			return o.Target.Slot().Server() != m.Target.Slot().Server() && j.rank(c, o) > rank && qualifies(o)
		})
	}
	current := others(func(o Member) bool { return j.canReplace(now, c, o, h) })
	if blocks := h.stalled && (j.exclusions[rank].Unreachable || !c.Writable()); !blocks || current == 0 {
		return current >= c.WriteQuorum()
	}
	return others(func(o Member) bool { return j.recentReport(now, o) != nil }) >= c.WriteQuorum() ||
		others(func(o Member) bool { return o.State == Serving }) == 0
}

// canReplace reports whether member m has every write that the excluded target h has. In a read-only chain, m may be
// waiting for a resync nevertheless; that resync never ends if h is unreachable.
func (j *Coordinator) canReplace(now int64, c *Chain, m Member, h *targetState) bool {
	if !j.Confirmed(now, m) {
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

// noteStall records and returns the last stall of a chain: the members before it wait only because of that one.
func (j *Coordinator) noteStall(now int64, c *Chain) (stall Stall) {
	for _, m := range slices.Backward(c.Members) {
		h, next := j.recentReport(now, m), c.Successor(m.Target)
		if h == nil || h.Unresponsive == 0 || h.Unresponsive != next.Target || h.Chain != c.Version {
			continue
		}
		if j.isLive(now, m) && j.isLive(now, next) && j.recentReport(now, next) != nil {
			stall = Stall{m.Target.Slot(), next.Target.Slot()}
			j.stalls = append(j.stalls, stall)
		}
		break
	}
	return stall
}
