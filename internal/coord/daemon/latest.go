package daemon

import (
	"context"
	"time"

	"gopherwood/internal/platform/concurrent"
)

// latest holds the last value that a part was told, until the part's goroutine takes it.
type latest[T any] chan T

func newLatest[T any]() latest[T] { return make(latest[T], 1) }

// tell notes a value, and never waits. One goroutine calls it.
func (l latest[T]) tell(v T) {
	select {
	case <-l: // superseded
	default:
	}
	l <- v
}

// watch yields each value as it is told, and the last one again at every tick, until ctx ends. isNew tells the two
// apart. Before the first value, ticks yield the zero value.
func (l latest[T]) watch(ctx context.Context, every time.Duration) func(yield func(v T, isNew bool) bool) {
	return func(yield func(T, bool) bool) {
		var v T
		for more := true; more; {
			select {
			case v = <-l:
				more = yield(v, true)
			case <-concurrent.NextTick(every):
				more = yield(v, false)
			case <-ctx.Done():
				return
			}
		}
	}
}
