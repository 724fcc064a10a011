package topology

import (
	"slices"
)

// A replica moves in steps, each a version of its chain:
//
//	A B C           the new member D joins, and A is to go
//	A B C D         D is syncing, and then serving
//	A B C D         B, C and D are confirmed and intact, so A is fenced
//	  B C D         A has reported that it is fenced; its server deletes it when the leader says so
//
// A replica on a disk that is not in its chain is a stray.

// Stays reports whether a member is not outgoing.
func (m Member) Stays() bool { return m.Outgoing == 0 }

// Joiner returns the member that is being added; a chain has at most one.
func (c *Chain) Joiner() (Member, bool) {
	if i := slices.IndexFunc(c.Members, func(m Member) bool { return m.Joining != 0 }); i >= 0 {
		return c.Members[i], true
	}
	return Member{}, false
}

// Sources returns the members that a new replica is copied from.
func (c *Chain) Sources() []Member { return c.Members[:c.Serving()] }

// edit proposes the next version of a chain, unless one is proposed already.
func (j *Coordinator) edit(c *Chain, change func(next *Chain)) (Chain, bool) {
	if j.changePending(c) || c.Restored != 0 {
		return Chain{}, false
	}
	next := j.nextVersion(c)
	next.Min, next.Copies = c.Min, c.ReplicationFactor()
	change(&next)
	j.DropReportSets(c)
	j.propose(&next)
	return next, true
}

// Move returns the next version of a chain, in which a replica on disk to replaces the one on from. Without from it
// adds a replica, and without to it removes one. See [Coordinator.Decide] for how to commit it.
func (j *Coordinator) Move(f *Cluster, c *Chain, from, to Slot, why Reason) (next Chain, ok bool) {
	old, _ := c.Member(TargetOf(c.ID, from))
	_, busy := c.Joiner()
	server, _ := f.Server(to.Server())
	taken := slices.ContainsFunc(c.Members, func(m Member) bool {
		return m.Stays() && m.Target != old.Target && m.Target.Slot().Server() == to.Server()
	})
	if busy || taken || c.Head() == 0 || from == to || from != 0 && (old.Target == 0 || !old.Stays()) || to != 0 && int(to.Disk()) >= len(server.Disks) {
		return Chain{}, false
	}
	return j.edit(c, func(next *Chain) {
		if from != 0 {
			next.Members[next.index(old.Target)].Outgoing = why
		}
		switch i := next.index(TargetOf(c.ID, to)); {
		case to == 0:
			next.Copies = max(1, min(next.Copies, next.settled()))
		case i >= 0:
			next.Members[i].Outgoing, next.Members[i].Fenced = 0, false
		default:
			next.Members = append(next.Members, Member{Target: TargetOf(c.ID, to), State: Out, Disk: server.Disks[to.Disk()], Joining: why, Replaces: from})
		}
	})
}

// Cancel returns the next version of a chain, as it was before its joiner was added.
func (j *Coordinator) Cancel(c *Chain) (next Chain, ok bool) {
	joiner, ok := c.Joiner()
	if !ok {
		return Chain{}, false
	}
	return j.edit(c, func(next *Chain) {
		if i := next.index(TargetOf(c.ID, joiner.Replaces)); i >= 0 {
			next.Members[i].Outgoing, next.Members[i].Fenced = 0, false
		}
		next.Members = slices.DeleteFunc(next.Members, func(m Member) bool { return m.Target == joiner.Target })
	})
}

// settled counts the members that are neither joining nor outgoing.
func (c *Chain) settled() int {
	return c.Count(func(m Member) bool { return m.Stays() && m.Joining == 0 })
}

// redundancy counts the servers with a serving, confirmed replica that stays, and those of them with an intact one.
func (j *Coordinator) redundancy(now int64, c *Chain) (serving, intact int) {
	counts := func(m Member) bool {
		return m.State == Serving && m.Stays() && j.Confirmed(now, m)
	}
	return c.Count(counts), c.Count(func(m Member) bool { return counts(m) && j.targets[m.Target].Corrupt == 0 })
}

// requiredReplicas returns how many replicas a chain needs before another may be removed: more than it has while the
// factor is being raised.
func (j *Coordinator) requiredReplicas(c *Chain) int {
	return max(c.ReplicationFactor(), j.Policy.Copies)
}

// needs reports whether a replica may have data that the chain lacks. A resync moves those into its quarantine, where
// checks find them only as long as it is a member.
func (c *Chain) needs(h *targetState) bool {
	return h != nil && (h.Quarantined || h.Fresh.Served > 0 && h.Fresh.Served < c.Forked)
}

// Hold is why an outgoing member has not been removed yet.
type Hold uint8

// The holds.
const (
	NotHeld      Hold = iota
	HeldDegraded      // too few of the others are serving
	HeldCorrupt       // or intact
	HeldData          // it has quarantined chunks, or has to be compared with the chain
)

// HoldReason returns why an outgoing member can't be removed now.
func (j *Coordinator) HoldReason(now int64, c *Chain, m Member) Hold {
	h := j.targets[m.Target]
	switch serving, intact := j.redundancy(now, c); {
	case serving < j.requiredReplicas(c):
		return HeldDegraded
	case intact < j.requiredReplicas(c):
		return HeldCorrupt
	case c.needs(h) && now-h.lastSeen() <= max(j.times.Evict, j.Policy.HealAfterMs): // a restart does not end that
		return HeldData
	}
	return NotHeld
}

// retire advances the removal of outgoing members by one step. version is that of the chain before next.
func (j *Coordinator) retire(now int64, next *Chain, version uint64) {
	if next.Copies == 0 {
		return
	}
	next.Copies = max(next.Copies, next.settled())
	informed := !slices.ContainsFunc(next.Members, func(m Member) bool {
		return m.State == Serving && (!j.Confirmed(now, m) || j.targets[m.Target].Chain != version)
	})
	var kept []Member
	for _, m := range next.Members {
		switch {
		case m.Stays() || j.HoldReason(now, next, m) != NotHeld:
			m.Fenced = false
		case m.State != Serving || m.Fenced && informed:
			continue
		default:
			m.Fenced = true
		}
		kept = append(kept, m)
	}
	next.Members = kept
}

// adopt adds the strays that the chain may need, and forgets those that are gone.
func (j *Coordinator) adopt(now int64, c *Chain) {
	j.replicas[c.ID] = slices.DeleteFunc(j.replicas[c.ID], func(h *targetState) bool {
		if c.index(h.Target) >= 0 {
			return false
		}
		if h.excluded = false; now-h.lastSeen() > j.times.Evict {
			j.dropReportSet(h.Target.Slot())
			delete(j.targets, h.Target)
			return true
		}
		if c.needs(h) || h.Fresh.Served > 0 && c.Head() == 0 {
			c.Copies = c.ReplicationFactor()
			c.Members = append(c.Members, Member{Target: h.Target, State: Out, Disk: h.Disk, Outgoing: Adopted})
		}
		return false
	})
}

// IsStray reports whether a target that has reported is not in its chain, and may be told so.
func (j *Coordinator) IsStray(c *Chain, t TargetID) bool {
	return j.targets[t] != nil && c.index(t) < 0 && !j.changePending(c)
}

// ShouldDiscard reports whether a stray is to be deleted. One that has never been complete need not wait for full redundancy:
// it may be what has filled its disk.
func (j *Coordinator) ShouldDiscard(now int64, c *Chain, t TargetID) bool {
	if !j.IsStray(c, t) || c.needs(j.targets[t]) || !c.Writable() {
		return false
	}
	_, intact := j.redundancy(now, c)
	return intact >= j.requiredReplicas(c) || j.targets[t].Fresh.Served == 0
}

// servedSinceBackup reports whether a live member of a restored chain has been up to date after the backup was taken.
func (j *Coordinator) servedSinceBackup(now int64, c *Chain, m Member) bool {
	h := j.recentReport(now, m)
	return h != nil && h.Fresh.Served > c.Restored
}

// movedSinceBackup reports whether the disks show that a restored chain has had other members since, and counts the
// replicas that have served since.
func (j *Coordinator) movedSinceBackup(now int64, c *Chain) (moved bool, served int) {
	for _, m := range c.Members {
		if j.servedSinceBackup(now, c, m) {
			moved = moved || m.Outgoing == Adopted
		} else if h := j.recentReport(now, m); h != nil && h.Deleted > max(m.Admitted, c.Restored) {
			moved = true
		}
	}
	return moved, c.Count(func(m Member) bool { return j.servedSinceBackup(now, c, m) })
}

// keepAdopted lets the adopted replicas of a restored chain take the places of members that they had replaced, so that
// the data need not move back.
func (j *Coordinator) keepAdopted(now int64, c *Chain) {
	for i := range c.Members {
		adopted := &c.Members[i]
		if adopted.Outgoing != Adopted || !j.servedSinceBackup(now, c, *adopted) {
			continue
		}
		replaced := func(m Member) bool { return m.Stays() && m.Joining == 0 && !j.servedSinceBackup(now, c, m) }
		old := slices.IndexFunc(c.Members, func(m Member) bool { return m.Stays() && m.Target.Slot().Server() == adopted.Target.Slot().Server() })
		if old < 0 {
			old = slices.IndexFunc(c.Members, replaced)
		}
		if old >= 0 && replaced(c.Members[old]) {
			adopted.Outgoing, c.Members[old].Outgoing = 0, Adopted
		}
	}
}
