package leader

import (
	"sync"
	"time"

	"gopherwood/internal/ark/common/wire"
)

// clusterClock issues cluster time. It never goes back: a leader issues no time beyond the last committed
// wire.OpReserveTime, and the next leader starts there.
type clusterClock struct {
	*term
	mu         sync.Mutex
	lastIssued int64 // in microseconds
}

// issue returns the next cluster time, or false if that is beyond the committed reservation.
func (c *clusterClock) issue() (int64, bool) {
	until, _ := c.state.Reservations()
	c.mu.Lock()
	defer c.mu.Unlock()
	now := max(c.state.Clock().Now().UnixMicro(), c.lastIssued+1)
	if now >= until {
		return 0, false
	}
	c.lastIssued = now
	return now, true
}

// extend reserves more cluster time when the reservation runs low.
func (c *clusterClock) extend() {
	until, _ := c.state.Reservations()
	c.mu.Lock()
	now := max(c.state.Clock().Now().UnixMicro(), c.lastIssued)
	c.mu.Unlock()
	if until-now < clockRenew.Microseconds() {
		c.propose(&wire.Command{Op: wire.OpReserveTime, Until: now + clockAhead.Microseconds()})
	}
}

// advance moves cluster time past a session's lease. It usually is past it already, unless a clock was set back.
func (c *clusterClock) advance(lease int64) {
	c.mu.Lock()
	c.lastIssued = max(c.lastIssued, lease)
	c.mu.Unlock()
	c.extend()
}

// awakeClock counts the time for which the leader has been running. A pause of its process or its machine hardly
// counts: no heartbeat could arrive meanwhile. The clock is never fast, so it can only delay an eviction.
type awakeClock struct {
	mu      sync.Mutex
	read    time.Time // last
	elapsed time.Duration
	resumed time.Time // after the last pause
}

// now returns the elapsed time. The leader calls it far more often than maxTick.
func (c *awakeClock) now() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	tick := now.Sub(c.read)
	if tick > maxTick {
		tick, c.resumed = maxTick, now
	}
	c.read, c.elapsed = now, c.elapsed+tick
	return c.elapsed
}

// resumedWithin reports whether a pause has ended within d.
func (c *awakeClock) resumedWithin(d time.Duration) bool {
	c.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.resumed) < d
}
