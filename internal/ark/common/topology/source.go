package topology

import (
	"slices"
)

// Freshness is what a target's disk shows about how recent its data are. It is zero for data that only version
// 0.2.0 has written.
type Freshness struct {
	_ struct{} `cbor:",toarray"`
	// Served is the last version of the chain in which the target was up to date and writes were possible.
	Served uint64
	// Stored and Committed are the highest chunk versions that it has stored and committed.
	Stored, Committed [2]uint64
	// Torn means that an uncommitted version failed its checksums when the disk was opened, and was dropped.
	Torn bool
}

// behind reports whether o has committed a write that f has never seen.
func (f Freshness) behind(o Freshness) bool {
	return o.Served >= f.Served && slices.Compare(o.Committed[:], f.Stored[:]) > 0
}

// olderThan reports whether o is the better source for a resync.
func (f Freshness) olderThan(o Freshness) bool {
	switch {
	case f.Served != o.Served:
		return f.Served < o.Served
	case f.behind(o) || o.behind(f):
		return f.behind(o)
	case f.Torn != o.Torn:
		return f.Torn
	}
	return slices.Compare(f.Committed[:], o.Committed[:]) < 0
}

// recentReport returns a member's last report, from whichever process and disk; nil if there is no recent one.
func (j *Coordinator) recentReport(now int64, m Member) *targetState {
	if h := j.targets[m.Target]; h != nil && now-h.lastSeen() <= j.times.Evict {
		return h
	}
	return nil
}

// current reports whether a member's disk has every write that the metadata know to be acknowledged. That can hold
// after a restart, but not for a new disk, or for one that has deleted the replica since.
func (c *Chain) current(m Member, h *targetState) bool {
	return m.State == Last && h.Disk == m.Disk && h.Deleted <= m.Admitted || c.Restored != 0 && h.Fresh.Served > c.Restored
}

// freshest returns the index of the best source among the live members that qualify; -1 if there is none.
func (j *Coordinator) freshest(now int64, c *Chain, qualifies func(Member, *targetState) bool) int {
	best := -1
	for i, m := range c.Members {
		h := j.recentReport(now, m)
		if h != nil && qualifies(m, h) && (best < 0 || j.targets[c.Members[best].Target].Fresh.olderThan(h.Fresh)) {
			best = i
		}
	}
	return best
}

// resume restarts a chain without a serving member from its freshest current one. A reopened disk may be a very recent
// image, so the other members get some time to return and be compared with it.
func (j *Coordinator) resume(now int64, c *Chain) {
	i := j.freshest(now, c, c.current)
	if i < 0 {
		return
	}
	h := j.targets[c.Members[i].Target]
	waited := now-h.since >= j.times.Gather
	if c.Restored != 0 {
		if j.reconciled(now, c, h, waited) {
			j.restartFrom(now, c, i)
		}
		return
	}
	absent := slices.ContainsFunc(c.Members, func(m Member) bool { return m.State == Last && j.recentReport(now, m) == nil })
	if m := &c.Members[i]; !absent || waited || h.Incarnation == m.Incarnation {
		m.State, m.Disk, m.Incarnation = Serving, h.Disk, h.Incarnation
	}
}

// reconciled reports whether enough disks of a restored chain have reported for best to be the newest. Every write is
// on Min of them, so up to Min-1 may be unknown.
func (j *Coordinator) reconciled(now int64, c *Chain, best *targetState, waited bool) bool {
	absent, replaced := 0, 0
	for _, m := range c.Members {
		switch h := j.recentReport(now, m); {
		case h == nil:
			absent++
		case c.current(m, h):
		case best.Fresh.behind(h.Fresh):
			return false // it has newer data, and may not have all: an operator decides
		case h.Disk != m.Disk:
			replaced++
		}
	}
	if absent > 0 && c.Min <= 1 {
		return false // that member may have taken writes alone, whatever the others have served
	}
	leasesOver := now-j.began > j.times.Evict
	if moved, served := j.movedSinceBackup(now, c); moved { // the member list does not show which other disks have been members
		return leasesOver && (served >= c.ReplicationFactor() || waited && served > 0 && c.ReplicationFactor()-served < c.Min)
	}
	return leasesOver && (absent == 0 || waited && absent+replaced < c.Min)
}

// restartFrom makes one member the only current one.
func (j *Coordinator) restartFrom(now int64, c *Chain, source int) {
	if c.Restored != 0 {
		j.keepAdopted(now, c)
	}
	for i := range c.Members {
		c.Members[i].State = Out
	}
	m := &c.Members[source]
	h := j.targets[m.Target]
	m.State, m.Disk, m.Incarnation, c.Restored = Serving, h.Disk, h.Incarnation, 0
	m.Joining, m.Replaces = 0, 0
	m.Admitted, c.Forked = c.Version, c.Version
}

// demoteStale reports whether the member that serves a read-only chain is behind one that has returned. Its reports are
// then ignored, and the chain resumes from the better one when its lease has expired.
func (j *Coordinator) demoteStale(now int64, c *Chain) bool {
	i := j.freshest(now, c, c.current)
	if i < 0 {
		return false
	}
	for _, m := range c.Members {
		if m.State != Serving {
			continue
		}
		h := j.targets[m.Target]
		if h == nil || h.outdated || h.reportSet != nil {
			j.dropReportSet(m.Target.Slot())
			return true // there is nothing to compare yet
		}
		if o := j.targets[c.Members[i].Target].Fresh; h.Fresh.behind(o) || h.Fresh.Torn && !o.Torn && h.Fresh.olderThan(o) {
			h.ignoredUntil = h.at + 2*j.times.Evict
			return true
		}
	}
	return false
}

// Promotion returns the next version of an unavailable chain, in which its freshest live member serves although it may
// lack writes. It changes nothing; see [Coordinator.Propose].
func (j *Coordinator) Promotion(now int64, c *Chain) (next Chain, ok bool) {
	i := j.freshest(now, c, func(Member, *targetState) bool { return true })
	if c.Head() != 0 || i < 0 {
		return Chain{}, false
	}
	next = j.nextVersion(c)
	j.restartFrom(now, &next, i)
	sortByState(next.Members)
	return next, true
}

// Propose notes that a result of [Coordinator.Promotion] is about to be proposed. It returns false if that is out of date.
func (j *Coordinator) Propose(now int64, c, next *Chain) bool {
	again, ok := j.Promotion(now, c)
	if !ok || j.changePending(c) || again.Version != next.Version || again.Members[0] != next.Members[0] {
		return false
	}
	j.propose(next)
	return true
}
