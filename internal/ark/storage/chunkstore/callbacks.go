package chunkstore

import "sync"

// callbackQueue runs callbacks in order on its own goroutine, for callers that must not block.
type callbackQueue struct {
	mu      sync.Mutex
	more    sync.Cond
	list    []func()
	stopped bool
	done    chan struct{}
}

func (c *callbackQueue) start() {
	c.more.L, c.done = &c.mu, make(chan struct{})
	go c.run()
}

func (c *callbackQueue) run() {
	defer close(c.done)
	var now []func()
	for {
		c.mu.Lock()
		for len(c.list) == 0 && !c.stopped {
			c.more.Wait()
		}
		now, c.list = c.list, now[:0]
		over := c.stopped
		c.mu.Unlock()
		if over {
			return
		}
		for i, f := range now {
			f()
			now[i] = nil
		}
	}
}

func (c *callbackQueue) add(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = append(c.list, f)
	c.more.Signal()
}

// stop waits for the running callbacks, and discards the others.
func (c *callbackQueue) stop() {
	c.mu.Lock()
	c.stopped = true
	c.more.Signal()
	c.mu.Unlock()
	<-c.done
}
