// Package leaseclock measures leases. Go's monotonic clock stops while the host is suspended, so a holder that wakes up
// would trust a lease that has long expired for everybody else.
package leaseclock

import (
	"sync/atomic"
	"time"
)

// minStep is the least by which the wall clock must gain on the monotonic one, or lose, before the kernel is asked why.
const minStep = 20 * time.Millisecond

// Clock is a monotonic clock that includes the time for which the host was suspended. It is safe for concurrent use.
type Clock struct {
	began       time.Time
	sleptBefore time.Duration
	last        atomic.Pointer[reading]
	// suspended returns the host's total time in suspension, and false if the system does not tell.
	suspended func() (time.Duration, bool)
}

// reading is the state after the last step of the wall clock.
type reading struct{ lead, slept time.Duration }

// New returns a clock that starts at the present time.
func New() *Clock { return newClock(hostSuspended) }

func newClock(suspended func() (time.Duration, bool)) *Clock {
	c := &Clock{began: time.Now(), suspended: suspended}
	c.sleptBefore, _ = suspended()
	c.last.Store(&reading{})
	return c
}

// Now returns a time that may be compared only with others of this clock.
func (c *Clock) Now() time.Time { return c.began.Add(c.Elapsed()) }

// Elapsed returns the time since New.
func (c *Clock) Elapsed() time.Duration {
	now := time.Now()
	return c.elapsed(now.Sub(c.began), now.Round(0).Sub(c.began.Round(0)))
}

// elapsed makes a system call only when the wall clock has stepped, as it does after a suspension.
func (c *Clock) elapsed(monotonic, wall time.Duration) time.Duration {
	for {
		last, lead := c.last.Load(), wall-monotonic
		if (lead - last.lead).Abs() < minStep {
			return monotonic + last.slept
		}
		slept := last.slept + lead - last.lead // where the system does not tell, every step forward counts
		if total, known := c.suspended(); known {
			slept = total - c.sleptBefore
		}
		c.last.CompareAndSwap(last, &reading{lead, max(slept, last.slept)})
	}
}
