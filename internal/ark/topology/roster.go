package topology

import "slices"

// roster stands for the reports of all targets of a disk while nothing about them changes, so that a heartbeat costs
// the same however many there are. As long as it exists, each of them may be answered that its chain is the same.
type roster struct {
	number  uint64
	at      int64 // when the disk last sent the number
	targets []*heard
}

// SameAs says whether two reports differ at most in what every write changes. The judge needs that part only for chains
// that take no writes, and their disks get no roster.
func (r Report) SameAs(o Report) bool {
	r.Fresh.Stored, r.Fresh.Committed, r.Bytes = o.Fresh.Stored, o.Fresh.Committed, o.Bytes
	return r == o
}

// last is when the target was heard last, by a report or through its disk's roster.
func (h *heard) last() int64 {
	if h.roster != nil {
		return max(h.at, h.roster.at)
	}
	return h.at
}

// Enroll returns the number of a roster for all reports of one disk, which have been heard; 0 if it has to go on sending
// them. A new roster gets the given number, which no judge may have used before.
func (j *Judge) Enroll(now int64, f *Fleet, reports []Report, number uint64) uint64 {
	r := &roster{number: number}
	for _, report := range reports {
		h, id := j.heard[report.Target], int(report.Target.Chain())
		if h == nil || now < h.deaf || !h.SameAs(report) || id >= len(f.Chains) {
			return 0
		}
		c := &f.Chains[id]
		if c.Version != report.Chain || !c.Writable() || !j.Answers(c, report.Target) {
			return 0
		}
		r.targets = append(r.targets, h)
	}
	slot := reports[0].Target.Slot()
	if old := j.rosters[slot]; old != nil && slices.Equal(old.targets, r.targets) {
		return old.number
	}
	j.withdraw(slot)
	for _, h := range r.targets {
		h.roster = r
	}
	r.at = slices.MinFunc(r.targets, func(a, b *heard) int { return int(a.at - b.at) }).at
	j.rosters[slot] = r
	return number
}

// Renew takes a roster's number in place of a disk's reports.
func (j *Judge) Renew(now int64, disk Slot, number uint64) {
	if j.Enrolled(disk, number) {
		j.rosters[disk].at = now
	}
}

// Enrolled says whether a disk that has sent a roster's number may be answered that all its chains are the same.
func (j *Judge) Enrolled(disk Slot, number uint64) bool {
	r := j.rosters[disk]
	return r != nil && r.number == number
}

// withdraw ends a disk's roster.
func (j *Judge) withdraw(disk Slot) {
	r := j.rosters[disk]
	if r == nil {
		return
	}
	for _, h := range r.targets {
		h.at, h.dated, h.roster = h.last(), h.dated || r.at > h.at, nil
		j.wake(h.Target.Chain())
	}
	delete(j.rosters, disk)
}

// Recall ends the rosters of a chain's disks, so that each gets a full answer to its next heartbeat.
func (j *Judge) Recall(c *Chain) {
	for _, m := range c.Members {
		j.withdraw(m.Target.Slot())
	}
}

// Expire ends the rosters of disks that have fallen silent. It comes before each round of [Judge.Decide].
func (j *Judge) Expire(now int64) {
	for disk, r := range j.rosters {
		if now-r.at > j.times.Evict/2 {
			j.withdraw(disk)
		}
	}
}

// Steady says that all members of a chain are in rosters and intact, and that there is nothing to decide.
func (j *Judge) Steady(chain uint32) bool { return int(chain) < len(j.steady) && j.steady[chain] }

func (j *Judge) wake(chain uint32) {
	if j.Steady(chain) {
		j.steady[chain] = false
	}
}

// rest notes that an unchanged chain is steady, if it is.
func (j *Judge) rest(c *Chain) {
	for _, m := range c.Members {
		if h := j.heard[m.Target]; h == nil || h.roster == nil || h.Corrupt > 0 || h.Silent != 0 {
			return
		}
	}
	if missing := int(c.ID) + 1 - len(j.steady); missing > 0 {
		j.steady = append(j.steady, make([]bool, missing)...)
	}
	j.steady[c.ID] = true
}
