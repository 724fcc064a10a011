package wire

import (
	"sync"
	"time"
)

// congestion is the longest recent delay of a ping on a link that was moving data. The bottleneck may be this machine's
// own connection, so requests to other servers have to expect the same delay.
type congestion struct {
	mu      sync.Mutex
	delay   time.Duration
	expires time.Time
}

func (c *congestion) observe(delay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); delay >= c.delay || now.After(c.expires) {
		c.delay = min(delay, maxQueueDelay)
		c.expires = now.Add(silenceLimit + 2*c.delay)
	}
}

// grace is the time to add to timeouts.
func (c *congestion) grace() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Now().After(c.expires) {
		return 0
	}
	return 2 * c.delay
}
