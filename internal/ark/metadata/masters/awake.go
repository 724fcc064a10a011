package masters

import (
	"sync"
	"time"
)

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
