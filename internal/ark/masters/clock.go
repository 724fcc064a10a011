package masters

import (
	"sync"
	"time"
)

// clock is the time of day that the metadata servers agree on (replica.Ticker), for what outlasts a leader. What does not
// is measured on the monotonic clock. The log's time serves for neither: a wrong clock can leave it far ahead.
type clock struct {
	mu     sync.Mutex
	agreed time.Time // at the last tick
	ticked time.Time // then; zero before the first
	steady time.Time // since when it has not jumped
	jumped bool      // it has, since the start
}

// Tick implements replica.Ticker.
func (s *State) Tick(nowMs int64) { s.clock.set(time.UnixMilli(nowMs)) }

func (c *clock) set(agreed time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if c.ticked.IsZero() {
		c.steady = now
	} else if agreed.Sub(c.agreed.Add(now.Sub(c.ticked))).Abs() > clockJump {
		c.steady, c.jumped = now, true
	}
	c.agreed, c.ticked = agreed, now
}

// now is the local clock, which is finer, unless the agreed one contradicts it.
func (c *clock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	local := time.Now()
	if agreed := c.agreed.Add(local.Sub(c.ticked)); !c.ticked.IsZero() && agreed.Sub(local).Abs() > clockSkew {
		return agreed
	}
	return local
}

// hasPassed reports whether a period has passed since a time, surely enough to delete data. A jump of the clock starts
// the period anew. After a start, the clock has up to clockTrial to be corrected.
func (c *clock) hasPassed(since time.Time, period time.Duration) bool {
	passed := c.now().Sub(since) > period
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.jumped {
		period = min(period, clockTrial)
	}
	return passed && !c.ticked.IsZero() && time.Since(c.steady) >= period
}
