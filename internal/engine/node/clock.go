package node

import (
	"log/slog"

	"gopherwood/internal/platform/member"
)

// clock is the time that this member uses: its own wall clock, unless the other voters' clocks contradict it. Their
// readings are carried forward on the monotonic clock, so a step of the own wall clock is noticed before it is used,
// and a voter that has stopped counts for a while (docs/decisions/slowness.md).
type clock struct {
	log *slog.Logger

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

// set takes the time, and reports whether the wall clock has jumped since the last review.
func (c *clock) set(wallMs, monoMs int64) (stepped bool) {
	c.wallMs, c.monoMs = wallMs, monoMs
	return abs(wallMs-monoMs-c.reviewedMs) > clockStepMs
}

// nowMs is the ensemble's time.
func (c *clock) nowMs() int64 {
	if c.overruled {
		return c.baseMs + c.monoMs
	}
	return c.wallMs
}

// nextStampMs is the stamp of a batch that the leader proposes now, after one with the stamp lastMs.
func (c *clock) nextStampMs(lastMs int64) int64 {
	now := c.nowMs()
	if lastMs-now <= maxStepBackMs {
		return max(now, lastMs)
	}
	return now
}

// readingOf is a member's wall clock now. A reading expires once it is so imprecise that it would agree with wrong clocks.
func (c *clock) readingOf(self member.ID, m *measurements, id member.ID) (r reading, known bool) {
	if id == self {
		return reading{wallMs: c.wallMs, monoMs: c.monoMs}, true
	}
	l := m.links[id]
	if l != nil && l.reading != (reading{}) && c.monoMs-l.reading.monoMs <= clockToleranceMs*driftDivisor {
		return l.reading.at(c.monoMs), true
	}
	return reading{}, false
}

// review decides which clock to use, given the log's last stamp. The time jumps as rarely as it can, because state
// machines measure timeouts with it.
func (c *clock) review(r roster, m *measurements, stampMs int64) {
	c.reviewedMs = c.wallMs - c.monoMs
	tolerance := int64(clockToleranceMs)
	if c.overruled {
		tolerance /= 2
	}
	own, _ := c.readingOf(r.self, m, r.self)
	best := bestReading(r, func(id member.ID) (reading, bool) { return c.readingOf(r.self, m, id) }, stampMs, tolerance)
	switch overruled := !own.agrees(best, tolerance); {
	case overruled && !c.overruled:
		c.overruled, c.baseMs = true, best.wallMs-c.monoMs
		c.log.Warn("this server's clock differs from the other servers'; using theirs for timestamps; "+
			"synchronize the clocks, for example with NTP", "offset_ms", own.wallMs-best.wallMs)
	case overruled && !best.agrees(reading{wallMs: c.nowMs()}, tolerance):
		c.baseMs = best.wallMs - c.monoMs
	case !overruled && c.overruled:
		c.overruled = false
		c.log.Info("this server's clock agrees with the other servers' again")
	}
}

// bestReading is one that a majority of the voters agrees with, if possible this member's own. Without such a majority
// it is the earliest that the log does not contradict: a stamp in the future does lasting harm, one in the past does not.
func bestReading(r roster, readingOf func(member.ID) (reading, bool), stampMs, toleranceMs int64) reading {
	own, _ := readingOf(r.self)
	all := append(make([]reading, 0, 8), own)
	for id := range r.voters() {
		if other, known := readingOf(id); known && id != r.self {
			all = append(all, other)
		}
	}
	best, found := own, false
	for _, one := range all {
		if r.majority(func(id member.ID) bool { o, known := readingOf(id); return known && one.agrees(o, toleranceMs) }) {
			return one
		}
		if one.wallMs+one.errorMs+maxStepBackMs >= stampMs && (!found || one.wallMs < best.wallMs) {
			best, found = one, true
		}
	}
	return best
}
