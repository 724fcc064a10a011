package state

import (
	"sync"
	"time"
)

// Clock is the wall-clock time that the metadata servers agree on (replica.Ticker), for periods that outlast a leader.
// Shorter ones use the monotonic clock. The log's time suits neither: a wrong clock can leave it far ahead.
// A storage server keeps one of its own time, to notice when that jumps. The zero value is ready for use.
type Clock struct {
	mu     sync.Mutex
	agreed time.Time // at the last tick
	ticked time.Time // local time of the last tick; zero before the first
	steady time.Time // local time of the last jump, or of the first tick
	jumped bool      // whether it has jumped since startup
}

// Tick implements replica.Ticker.
func (s *State) Tick(nowMs int64) { s.clock.Set(time.UnixMilli(nowMs)) }

// Clock returns the time that the metadata servers agree on.
func (s *State) Clock() *Clock { return &s.clock }

// Set gives the clock a reading of the wall clock, without a monotonic part.
func (c *Clock) Set(agreed time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if c.ticked.IsZero() {
		c.steady = now
	} else if agreed.Sub(c.agreed.Add(now.Sub(c.ticked))).Abs() > ClockJump {
		c.steady, c.jumped = now, true
	}
	c.agreed, c.ticked = agreed, now
}

// Now returns the local time, which is more precise, unless it is too far from the agreed time.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	local := time.Now()
	if agreed := c.agreed.Add(local.Sub(c.ticked)); !c.ticked.IsZero() && agreed.Sub(local).Abs() > ClockSkew {
		return agreed
	}
	return local
}

// Credible returns a recorded time, or zero if that is in the future. The clock was wrong then, so a period counts from
// its correction.
func (c *Clock) Credible(recorded time.Time) time.Time {
	if recorded.Sub(c.Now()) > ClockJump {
		return time.Time{}
	}
	return recorded
}

// HasPassed reports whether a period has elapsed since a time, with enough certainty to delete data. A clock jump
// restarts the period. After startup, the clock has up to clockProbation to be corrected.
func (c *Clock) HasPassed(since time.Time, period time.Duration) bool {
	passed := c.Now().Sub(since) > period
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.jumped {
		period = min(period, clockProbation)
	}
	return passed && !c.ticked.IsZero() && time.Since(c.steady) >= period
}
