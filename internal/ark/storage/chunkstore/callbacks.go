package chunkstore

import (
	"context"
	"sync"

	"gopherwood/internal/platform/concurrent"
)

// callbackQueue runs callbacks in order on its own goroutine, for callers that must not block.
type callbackQueue struct {
	more chan struct{}
	stop func() // waits for the running callbacks, and discards the others

	mu   sync.Mutex
	list []func()
}

func (c *callbackQueue) run(ctx context.Context) {
	var now []func()
	for concurrent.Await(ctx, c.more) == nil && ctx.Err() == nil {
		c.mu.Lock()
		now, c.list = c.list, now[:0]
		c.mu.Unlock()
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
	concurrent.Notify(c.more)
}
