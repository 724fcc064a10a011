package historyapi

import (
	"context"

	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/platform/concurrent"
)

// slots is a semaphore whose waiters are served in order.
type slots chan struct{}

func (s slots) tryTake() bool {
	select {
	case s <- struct{}{}:
		return true
	default:
		return false
	}
}

// take queues for a slot, and gives up after queueTimeout or when ctx ends.
func (s slots) take(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, queueTimeout)
	defer cancel()
	return s.tryTake() || concurrent.Semaphore(s).Acquire(ctx) == nil
}

func (s slots) release() { <-s }

func busy(s slots, what string) error {
	return historywire.Errorf(historywire.CodeBusy, "%d %s are already in progress; try again later, or use another server", cap(s), what)
}
