package topology

import (
	"slices"
)

// Report is a process's status of one of its targets, sent several times per lease.
type Report struct {
	Target       TargetID `cbor:"1,keyasint"`
	Disk         uint64   `cbor:"2,keyasint"`
	Incarnation  uint64   `cbor:"3,keyasint"`
	Chain        uint64   `cbor:"4,keyasint,omitempty"` // version of the chain that it knows
	SyncedIn     uint64   `cbor:"5,keyasint,omitempty"` // chain version in which its resync completed; 0: none
	Unresponsive TargetID `cbor:"6,keyasint,omitempty"` // its successor, if that has long not acknowledged writes; 0: none

	Fresh   Freshness `cbor:"7,keyasint,omitzero"`
	Corrupt int       `cbor:"8,keyasint,omitempty"` // chunks that are known to be corrupt

	Deleted     uint64 `cbor:"9,keyasint,omitempty"`  // version of the chain in which its data were deleted, if it has not served since
	Quarantined bool   `cbor:"10,keyasint,omitempty"` // it has quarantined chunks
	Bytes       int64  `cbor:"11,keyasint,omitempty"` // that its chunks take on the disk
}

// Times are in milliseconds.
type Times struct {
	// Evict is how long a target may be silent before the chain continues without it. Its read lease lasts half of that
	// from the leader's last response, so clock rates may differ by a factor of two.
	Evict int64
	// Gather is how long a chain that has lost all serving members waits for the others once one is back.
	Gather int64
}

// Coordinator decides chain membership from the reports that the metadata leader receives. It lasts for one term: a new
// leader starts without state, and gives every target the full timeout again.
//
// Three rules keep a target from serving reads while the chain writes without it:
//   - A live serving target is not evicted before it has been silent for [Times.Evict]. To evict it, the leader ignores
//     its reports.
//   - The leader responds to a report only after a quorum has confirmed its leadership since the report arrived.
//   - It grants no lease for a chain with a proposed change that is not yet applied, and none to a new process that the
//     chain mistakes for the old one: see [Coordinator.MayGrantLease].
type Coordinator struct {
	// MinCopies is the value for [Chain.Min], in chains with at least that many members.
	MinCopies int
	// Policy is the cluster's, with the defaults filled in.
	Policy Policy

	times      Times
	began      int64
	targets    map[TargetID]*targetState
	proposed   map[uint32]uint64         // by chain: version
	replicas   map[uint32][]*targetState // by chain, members or not
	reportSets map[Slot]*reportSet
	steady     []bool // by chain
	patience   int64  // see SetPatience
	exclusions []Exclusion
	stalls     []Stall
}

// targetState is a target's last report, and the leader's state for it.
type targetState struct {
	Report
	at           int64
	since        int64 // first report of this process
	ignoredUntil int64 // its reports are ignored until then
	excluded     bool  // likewise, while an exclusion applies to it
	stalled      bool  // its chain waits for it, or did until it was excluded

	reportSet *reportSet // that replaces its reports
	outdated  bool       // its report set was renewed after this report, so it may have stored more
}

// NewCoordinator returns the coordinator for a new term.
func NewCoordinator(times Times, now int64) *Coordinator {
	return &Coordinator{
		times: times, began: now, targets: make(map[TargetID]*targetState), proposed: make(map[uint32]uint64),
		replicas: make(map[uint32][]*targetState), reportSets: make(map[Slot]*reportSet),
	}
}

// SetEvict changes [Times.Evict]. It may be lowered only when all longer leases are over.
func (j *Coordinator) SetEvict(ms int64) { j.times.Evict = ms }

// SetPatience keeps silent targets in their chains for ms, if that is longer than [Times.Evict]. Leases do not depend
// on it, so it may change at any time.
func (j *Coordinator) SetPatience(ms int64) { j.patience = ms }

// timeout returns for how long a target that is not ignored may be silent.
func (j *Coordinator) timeout() int64 { return max(j.times.Evict, j.patience) }

func (h *targetState) ignored(now int64) bool { return h.excluded || now < h.ignoredUntil }

// Observe records a report, and returns whether the leader may respond to it. All times are from one monotonic clock.
func (j *Coordinator) Observe(now int64, r Report) bool {
	h := j.targets[r.Target]
	if h == nil {
		h = &targetState{Report: r, since: now}
		j.targets[r.Target], j.replicas[r.Target.Chain()] = h, append(j.replicas[r.Target.Chain()], h)
	}
	if h.reportSet == nil || !h.SameAs(r) {
		j.dropReportSet(r.Target.Slot())
		j.clearSteady(r.Target.Chain())
	}
	earlier := r.Disk < h.Disk || r.Disk == h.Disk && r.Incarnation < h.Incarnation
	if earlier && now-h.at <= j.times.Evict { // after that it is not a delayed report: the old disk has been put back
		return false
	}
	switch {
	case r.Disk != h.Disk || r.Incarnation != h.Incarnation:
		h.since, h.ignoredUntil = now, 0 // that applied to the previous process
	case h.ignored(now):
		return false
	}
	h.Report, h.at, h.outdated = r, now, false
	return true
}

// MayGrantLease reports whether the leader may confirm chain c to a target, in response to its report.
func (j *Coordinator) MayGrantLease(c *Chain, t TargetID) bool {
	m, ok := c.Member(t)
	if h := j.targets[t]; !ok || h == nil || m.State <= Syncing && (h.Disk != m.Disk || h.Incarnation != m.Incarnation) {
		return false
	}
	return !j.changePending(c)
}

// changePending reports whether a change is proposed but not yet applied.
func (j *Coordinator) changePending(c *Chain) bool { return j.proposed[c.ID] > c.Version }

// Decide returns the next version of a chain, and whether one is needed. The change must be committed in the same term:
// its command carries the leader's term and is void in any other, because a new leader might have granted a lease to a
// target that the change evicts.
func (j *Coordinator) Decide(now int64, c *Chain) (next Chain, changed bool) {
	if j.Steady(c.ID) || j.changePending(c) {
		return Chain{}, false
	}
	j.applyExclusions(now, c)
	next = j.nextVersion(c)
	j.adopt(now, &next)
	m := next.Members
	latest, gone := j.began-1, j.began-1 // latest report of a live serving member, and latest failure of a serving one
	for i := range m {
		h := j.targets[m[i].Target]
		if m[i].State == Syncing && j.isLive(now, m[i]) && h != nil && h.Chain == c.Version && h.SyncedIn == c.Version {
			m[i].State, m[i].WasLast, m[i].Joining, m[i].Replaces = Serving, false, 0, 0
		}
		if m[i].State == Serving {
			switch {
			case !j.isLive(now, m[i]):
				gone = max(gone, j.goneAt(m[i]))
			case h != nil:
				latest = max(latest, h.lastSeen())
			}
		}
	}
	serving := next.Count(func(m Member) bool { return m.State == Serving && j.isLive(now, m) })
	if serving > 0 && gone > latest {
		return Chain{}, false // all may have failed at once, so the last to report has no more data than the others
	}
	for i := range m {
		switch gone := !j.isLive(now, m[i]); {
		case m[i].State == Serving && gone && serving < next.WriteQuorum():
			m[i].State = Last
		case m[i].State == Serving && gone:
			m[i].State = Out
		case m[i].State == Syncing && (gone || serving == 0):
			m[i].interrupt()
		}
	}
	if serving == 0 {
		j.resume(now, &next)
	}
	if next.Writable() || next.Serving() > 0 && !j.demoteStale(now, &next) {
		j.admit(now, &next)
	}
	j.retire(now, &next, c.Version)
	if slices.Equal(next.Members, c.Members) && next.Min == c.Min && next.Copies == c.Copies {
		j.markSteady(c)
		return Chain{}, false
	}
	sortByState(next.Members)
	j.DropReportSets(c)
	j.propose(&next)
	return next, true
}

// propose notes that a version of a chain is about to be proposed.
func (j *Coordinator) propose(next *Chain) {
	j.proposed[next.ID] = next.Version
	j.DropReportSets(next)
}

// nextVersion returns the next version of a chain, with the same members.
func (j *Coordinator) nextVersion(c *Chain) Chain {
	return Chain{ID: c.ID, Version: c.Version + 1, Members: slices.Clone(c.Members), Min: min(j.MinCopies, c.ReplicationFactor()), Restored: c.Restored, Copies: c.Copies, Forked: c.Forked}
}

func sortByState(m []Member) {
	slices.SortStableFunc(m, func(a, b Member) int { return int(a.State) - int(b.State) })
}

// LastReport returns a target's last report in this term.
func (j *Coordinator) LastReport(t TargetID) (Report, bool) {
	if h := j.targets[t]; h != nil {
		return h.Report, true
	}
	return Report{}, false
}

// Confirmed reports whether the process that has a member's state has reported lately.
func (j *Coordinator) Confirmed(now int64, m Member) bool {
	return j.targets[m.Target] != nil && j.isLive(now, m)
}

// isLive reports whether the process that had the member's state is alive.
func (j *Coordinator) isLive(now int64, m Member) bool {
	h := j.targets[m.Target]
	if h == nil {
		return now-j.began <= j.timeout()
	}
	timeout := j.timeout()
	if h.ignored(now) {
		timeout = j.times.Evict
	}
	return now-h.lastSeen() <= timeout && h.Disk == m.Disk && h.Incarnation == m.Incarnation
}

// goneAt returns the time by which a member that is not live had certainly stopped serving.
func (j *Coordinator) goneAt(m Member) int64 {
	h := j.targets[m.Target]
	switch {
	case h == nil:
		return j.began + j.times.Evict/2
	case h.Disk != m.Disk || h.Incarnation != m.Incarnation:
		return h.since
	}
	return h.lastSeen() + j.times.Evict/2
}

// admit starts the resync of a live member, unless one is in progress. A joining member, whose resync is long and
// rate-limited, yields to any other. Once writes are possible, members that are down are no longer current.
func (j *Coordinator) admit(now int64, c *Chain) {
	writable := c.Writable()
	var syncing, next *Member
	for i := range c.Members {
		m := &c.Members[i]
		if m.State == Last && writable {
			m.State = Out
		}
		if m.WasLast = m.WasLast && !writable; m.State == Syncing {
			syncing = m
		}
		h := j.recentReport(now, *m)
		if m.State >= Last && h != nil && !h.excluded && (next == nil || m.resyncPriority() < next.resyncPriority()) {
			next = m
		}
	}
	if next == nil || syncing != nil && syncing.Joining == 0 {
		return
	}
	if syncing != nil {
		syncing.interrupt()
	}
	h := j.targets[next.Target]
	next.WasLast = next.State == Last && h.Disk == next.Disk && h.Deleted <= next.Admitted
	next.State, next.Disk, next.Incarnation, next.Admitted = Syncing, h.Disk, h.Incarnation, c.Version
}

// resyncPriority orders the members that wait for a resync, lowest first.
func (m *Member) resyncPriority() int {
	switch {
	case m.Joining != 0:
		return 2
	case m.Outgoing != 0:
		return 1
	}
	return 0
}
