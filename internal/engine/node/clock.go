package node

import (
	"gopherwood/internal/member"
)

// clock is the time that this member uses: its own wall clock, unless the other voters' clocks contradict it. Their
// readings are carried forward on the monotonic clock, so a step of the own wall clock is noticed before it is used,
// and a voter that has stopped counts for a while (docs/decisions/slowness.md).
type clock struct {
	wallMs, monoMs int64 // of the last Now
	reviewedMs     int64 // wallMs - monoMs at the last review

	overruled bool
	baseMs    int64 // while overruled, the time is baseMs + monoMs
}

// reading is what a wall clock showed, within errorMs, at a time of the monotonic clock. The zero value is none.
type reading struct{ wallMs, errorMs, monoMs int64 }

// at carries the reading forward.
func (r reading) at(monoMs int64) reading {
	age := monoMs - r.monoMs
	return reading{wallMs: r.wallMs + age, errorMs: r.errorMs + age/driftDivisor, monoMs: monoMs}
}

func (r reading) agrees(o reading, toleranceMs int64) bool {
	return abs(r.wallMs-o.wallMs) <= toleranceMs+r.errorMs+o.errorMs
}

func abs(v int64) int64 { return max(v, -v) }

// Now sets the time of the events that follow: the wall clock in milliseconds since the Unix epoch, and a monotonic
// clock in milliseconds since any start.
func (n *Node) Now(wallMs, monoMs int64) {
	c := &n.clock
	c.wallMs, c.monoMs = wallMs, monoMs
	if abs(wallMs-monoMs-c.reviewedMs) > clockStepMs {
		n.reviewClock()
		n.reports.due = true
	}
}

// nowMs is the ensemble's time.
func (n *Node) nowMs() int64 {
	if c := &n.clock; c.overruled {
		return c.baseMs + c.monoMs
	}
	return n.clock.wallMs
}

// TimeAheadMs is how far the log's time is ahead of the ensemble's. It is usually negative.
func (n *Node) TimeAheadMs() int64 { return n.state.timeMs - n.nowMs() }

// readingOf is a member's wall clock now. A reading expires once it is so imprecise that it would agree with wrong clocks.
func (n *Node) readingOf(id member.ID) (r reading, known bool) {
	if id == n.cfg.RaftID {
		return reading{wallMs: n.clock.wallMs, monoMs: n.clock.monoMs}, true
	}
	if l := n.links[id]; l != nil && l.reading != (reading{}) && n.clock.monoMs-l.reading.monoMs <= clockToleranceMs*driftDivisor {
		return l.reading.at(n.clock.monoMs), true
	}
	return reading{}, false
}

// reviewClock decides which clock to use. The time jumps as rarely as it can, because state machines measure timeouts
// with it.
func (n *Node) reviewClock() {
	c := &n.clock
	c.reviewedMs = c.wallMs - c.monoMs
	tolerance := int64(clockToleranceMs)
	if c.overruled {
		tolerance /= 2
	}
	own, _ := n.readingOf(n.cfg.RaftID)
	best := n.bestReading(own, tolerance)
	switch overruled := !own.agrees(best, tolerance); {
	case overruled && !c.overruled:
		c.overruled, c.baseMs = true, best.wallMs-c.monoMs
		n.log.Warn("this server's clock differs from the other servers'; using theirs for timestamps; synchronize the clocks, for example with NTP",
			"offset_ms", own.wallMs-best.wallMs)
	case overruled && !best.agrees(reading{wallMs: n.nowMs()}, tolerance):
		c.baseMs = best.wallMs - c.monoMs
	case !overruled && c.overruled:
		c.overruled = false
		n.log.Info("this server's clock agrees with the other servers' again")
	}
}

// bestReading is one that a majority of the voters agrees with, if possible this member's own. Without such a majority
// it is the earliest that the log does not contradict: a stamp in the future does lasting harm, one in the past does not.
func (n *Node) bestReading(own reading, toleranceMs int64) reading {
	all := append(make([]reading, 0, 8), own)
	for id := range ids(n.confState.GetVoters()) {
		if r, known := n.readingOf(id); known && id != n.cfg.RaftID {
			all = append(all, r)
		}
	}
	best, found := own, false
	for _, r := range all {
		if n.majority(func(id member.ID) bool { o, known := n.readingOf(id); return known && r.agrees(o, toleranceMs) }) {
			return r
		}
		if r.wallMs+r.errorMs+maxStepBackMs >= n.lastStampMs() && (!found || r.wallMs < best.wallMs) {
			best, found = r, true
		}
	}
	return best
}

// lastStampMs is the stamp of the last applied batch, or the log's time if that is not known.
func (n *Node) lastStampMs() int64 {
	if n.stampMs != 0 {
		return n.stampMs
	}
	return n.state.timeMs
}

// nextStampMs is the stamp of a batch that the leader proposes now.
func (n *Node) nextStampMs() int64 {
	now := n.nowMs()
	if last := n.intake.lastMs; last-now <= maxStepBackMs {
		return max(now, last)
	}
	return now
}
