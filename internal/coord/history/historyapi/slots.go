package historyapi

import (
	"context"
	"time"

	"gopherwood/internal/coord/history/historywire"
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
	if s.tryTake() {
		return true
	}
	select {
	case s <- struct{}{}:
		return true
	case <-time.After(queueTimeout):
	case <-ctx.Done():
	}
	return false
}

func (s slots) release() { <-s }

func busy(s slots, what string) error {
	return historywire.Errorf(historywire.CodeBusy, "%d %s are already in progress; try again later, or use another server", cap(s), what)
}
