package topology

import "slices"

// reportSet is a numbered set of the reports of all targets of a disk. While they are unchanged the disk sends only the
// number, so a heartbeat's cost does not depend on the number of targets. While the set exists, the leader may confirm
// to each target that its chain is unchanged.
type reportSet struct {
	number  uint64
	at      int64 // when the disk last sent the number
	targets []*targetState
}

// SameAs reports whether two reports differ at most in the fields that every write changes. The coordinator needs those
// only for chains that accept no writes, whose disks get no report set.
func (r Report) SameAs(o Report) bool {
	r.Fresh.Stored, r.Fresh.Committed, r.Bytes = o.Fresh.Stored, o.Fresh.Committed, o.Bytes
	return r == o
}

// lastSeen returns when the target last reported, directly or through its disk's report set.
func (h *targetState) lastSeen() int64 {
	if h.reportSet != nil {
		return max(h.at, h.reportSet.at)
	}
	return h.at
}

// RegisterReportSet returns the number of a report set for all reports of one disk, which must have been observed; 0 if
// the disk must keep sending them. A new set gets the given number, which no coordinator may have used before.
func (j *Coordinator) RegisterReportSet(now int64, f *Cluster, reports []Report, number uint64) uint64 {
	r := &reportSet{number: number}
	for _, report := range reports {
		h, id := j.targets[report.Target], int(report.Target.Chain())
		if h == nil || h.ignored(now) || !h.SameAs(report) || id >= len(f.Chains) {
			return 0
		}
		c := &f.Chains[id]
		if c.Version != report.Chain || !c.Writable() || !j.MayGrantLease(c, report.Target) {
			return 0
		}
		r.targets = append(r.targets, h)
	}
	slot := reports[0].Target.Slot()
	if old := j.reportSets[slot]; old != nil && slices.Equal(old.targets, r.targets) {
		return old.number
	}
	j.dropReportSet(slot)
	for _, h := range r.targets {
		h.reportSet = r
	}
	r.at = slices.MinFunc(r.targets, func(a, b *targetState) int { return int(a.at - b.at) }).at
	j.reportSets[slot] = r
	return number
}

// RenewReportSet accepts a report set's number in place of a disk's reports.
func (j *Coordinator) RenewReportSet(now int64, disk Slot, number uint64) {
	if j.HasReportSet(disk, number) {
		j.reportSets[disk].at = now
	}
}

// HasReportSet reports whether the leader may confirm to a disk that has sent this number that all its chains are
// unchanged.
func (j *Coordinator) HasReportSet(disk Slot, number uint64) bool {
	r := j.reportSets[disk]
	return r != nil && r.number == number
}

// dropReportSet invalidates a disk's report set.
func (j *Coordinator) dropReportSet(disk Slot) {
	r := j.reportSets[disk]
	if r == nil {
		return
	}
	for _, h := range r.targets {
		h.at, h.outdated, h.reportSet = h.lastSeen(), h.outdated || r.at > h.at, nil
		j.clearSteady(h.Target.Chain())
	}
	delete(j.reportSets, disk)
}

// DropReportSets invalidates the report sets of a chain's disks, so that each gets a full response to its next
// heartbeat.
func (j *Coordinator) DropReportSets(c *Chain) {
	for _, m := range c.Members {
		j.dropReportSet(m.Target.Slot())
	}
}

// ExpireReportSets invalidates the report sets of silent disks. Call it before each round of [Coordinator.Decide].
func (j *Coordinator) ExpireReportSets(now int64) {
	for disk, r := range j.reportSets {
		if now-r.at > j.timeout()/2 {
			j.dropReportSet(disk)
		}
	}
}

// Steady reports whether all members of a chain are intact and in report sets, and there is nothing to decide.
func (j *Coordinator) Steady(chain uint32) bool { return int(chain) < len(j.steady) && j.steady[chain] }

func (j *Coordinator) clearSteady(chain uint32) {
	if j.Steady(chain) {
		j.steady[chain] = false
	}
}

// markSteady marks an unchanged chain as steady, if it qualifies.
func (j *Coordinator) markSteady(c *Chain) {
	for _, m := range c.Members {
		if h := j.targets[m.Target]; h == nil || h.reportSet == nil || h.Corrupt > 0 || h.Unresponsive != 0 {
			return
		}
	}
	if missing := int(c.ID) + 1 - len(j.steady); missing > 0 {
		j.steady = append(j.steady, make([]bool, missing)...)
	}
	j.steady[c.ID] = true
}
