package engine

import "fmt"

// isHealthy is true for a server whose links are only slow.
func (c *contest) isHealthy(v *Server) bool { return v != c.victim || c.recoveredAt != 0 }

// healthySince is no earlier than contestStart, when the links may have changed.
func (c *contest) healthySince(v *Server) int64 {
	switch {
	case v != c.victim:
		return contestStart
	case c.trouble == slowDisk || c.trouble == stalledDisk:
		return c.recoveredAt + diskMemoryUs
	}
	return c.recoveredAt
}

// elected judges a change of the leader.
func (c *contest) elected(v *Server, term uint64) {
	s, was, since := c.sim, c.leader, c.electedAt
	if term < c.term {
		return
	}
	c.checkFailover()
	repeated := c.wasPreempted()
	c.leader, c.term, c.electedAt = v, term, s.Now
	if was != nil && v.priority > was.priority {
		c.gaveWay[was.ID-1]++
	}
	if s.Now < contestStart || was == nil {
		return
	}
	if repeated {
		c.repeated = true
		return
	}
	// A fault that has just ended may still cost its victim the term.
	troubled := c.victim != nil && (c.recoveredAt == 0 || since < c.recoveredAt && s.Now < c.recoveredAt+settleUs)
	if !troubled || was != c.victim && !c.mayMisjudge(was) {
		c.checkTransfer(was, v, s.Now-since)
	}
	c.checkNegative(v)
	c.failedAt = 0

	// The preferred server takes over once. A trouble adds the successor of its victim, and the best of the others.
	allowed := 1
	if c.victim != nil {
		allowed += 2
	}
	if was.priority < 0 {
		c.detours++
	}
	if allowed += min(c.detours, 1); c.trouble == flappingLinks {
		allowed += 2 * max(min(c.detours, maxDetours)-1, 0)
	}
	if c.changes++; c.changes > allowed {
		s.Fail("the leader has changed %d times, which the episode does not explain", c.changes)
	}
}

// wasPreempted reports whether the first successor of a failed leader has lost its term before it committed anything. With any
// priorities, a voter with a longer log may have campaigned at the same time.
func (c *contest) wasPreempted() bool {
	if c.trouble != leaderKilled && c.trouble != leaderFrozen || c.victim == nil || c.repeated || c.leader.Process == nil {
		return false
	}
	_, term := c.leader.Process.Node.Applied()
	return term < c.term
}

// mayMisjudge reports whether a leader can take the victim for fit, so that a transfer may fail, or end in an open election. Without
// writes nobody knows of a slow disk, and the first probations under a negative priority are shorter than a link's flap.
func (c *contest) mayMisjudge(leader *Server) bool {
	return c.diskUs > 0 && c.sim.Params.SubmitUs > busyUs || c.trouble == flappingLinks && leader.priority < 0
}

// checkTransfer judges the end of a healthy leader's term.
func (c *contest) checkTransfer(was, v *Server, ledUs int64) {
	s := c.sim
	if v.priority <= was.priority {
		s.Fail("server %d (priority %d) replaces the healthy leader %d (priority %d)", v.ID, v.priority, was.ID, was.priority)
	}
	if ledUs < c.probationUs(was)-c.sim.Params.TickUs {
		s.Fail("server %d gives way to server %d after only %d ms", was.ID, v.ID, ledUs/millisecond)
	}
	if !c.isHealthy(v) {
		s.Fail("the healthy leader %d gives way to server %d, which is not fit to lead", was.ID, v.ID)
	}
}

// checkNegative fails the run if a negative priority has won although a higher one could have. The winner has not written the
// first entry of its term yet.
func (c *contest) checkNegative(v *Server) {
	if v.priority >= 0 {
		return
	}
	own := &v.mirror.durable
	for _, w := range c.sim.Servers {
		if w.priority > v.priority && c.isHealthy(w) && c.healthySince(w)+settleUs < c.sim.Now && !w.mirror.durable.isBehind(own) {
			c.sim.Fail("server %d (priority %d) is elected, although server %d (priority %d) has as long a log", v.ID, v.priority, w.ID, w.priority)
		}
	}
}

// isBehind compares logs as a voter does.
func (l *logState) isBehind(o *logState) bool {
	if len(l.terms) > 0 && len(o.terms) > 0 {
		if own, theirs := l.terms[len(l.terms)-1], o.terms[len(o.terms)-1]; own != theirs {
			return own < theirs
		}
	}
	return l.last() < o.last()
}

// checkFailover has one bound for all priorities. The seeds in which they are equal show that it holds without them.
func (c *contest) checkFailover() {
	s := c.sim
	if c.failedAt == 0 {
		return
	}
	allowed := failoverUs + failoverRoundTrips*c.roundTripUs
	if c.trouble == leaderFrozen {
		allowed += 2 * c.electionUs() // Raft's longest timeout
	}
	if c.noteCandidates(); c.split {
		allowed += 2*c.electionUs() + failoverRoundTrips*c.roundTripUs
	}
	if s.Now-c.failedAt > allowed {
		s.Fail("the failover takes more than %d ms", allowed/millisecond)
	}
}

// noteCandidates notices a split vote, which can happen with any priorities.
func (c *contest) noteCandidates() {
	candidates := 0
	for _, v := range c.sim.Servers {
		if d := &v.mirror.durable; d.term == c.term+1 && d.vote == uint64(v.raftID) {
			candidates++
		}
	}
	c.split = c.split || candidates > 1
}

func (c *contest) electionUs() int64 { return int64(c.sim.Params.ElectionTicks) * c.sim.Params.TickUs }

// probationUs is for how long a higher priority has to keep up with a leader that has not given way before.
func (c *contest) probationUs(leader *Server) int64 {
	if leader.priority < 0 {
		return c.electionUs()
	}
	return probationTimeouts * c.electionUs()
}

// check fails the run if a healthy voter has waited for too long behind a lower priority.
func (c *contest) check() {
	s, leader := c.sim, c.leader
	s.After(100*millisecond, c.check)
	c.checkFailover()
	probation := c.probationUs(leader) << c.gaveWay[leader.ID-1]
	if c.mayMisjudge(leader) { // transfers that fail double it, too
		probation = max(2*probation, c.electionUs()<<maxDetours)
	}
	for _, v := range s.Servers {
		allowed := probation + settleUs + handoverRoundTrips*c.roundTripUs
		if v.priority < c.preferred.priority && c.victim != nil {
			allowed += probation // the leader may wait for the victim's
		}
		if v.priority > leader.priority && c.isHealthy(v) && c.isHealthy(leader) && s.Now-max(c.electedAt, c.healthySince(v)) > allowed {
			s.Fail("server %d (priority %d) still leads, although server %d (priority %d) has been healthy for %d ms",
				leader.ID, leader.priority, v.ID, v.priority, allowed/millisecond)
		}
	}
}

// unrest keeps a run going until the highest priority has led for a while.
func (c *contest) unrest() string {
	if c.leader == nil || c.leader.priority < c.preferred.priority || c.sim.Now-c.electedAt < settleUs {
		return fmt.Sprintf("no server with priority %d has settled as the leader", c.preferred.priority)
	}
	return ""
}
