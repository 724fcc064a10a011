// Package concurrent has the idioms of channels that goroutines use to pause, to wake each other and to fan out.
package concurrent

import (
	"context"
	"sync"
	"time"
)

// Sleep waits for d, or until ctx ends. It reports whether ctx is still live.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// Notify sends on a channel unless that would block. With a capacity of one, notifications are merged and never lost.
func Notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// IsClosed reports whether a channel on which nothing is sent has been closed.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Await receives from a channel, unless ctx ends first.
func Await(ctx context.Context, ready <-chan struct{}) error {
	select {
	case <-ready:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Call returns what f returns, or the cause of ctx if that ends first. In that case f goes on.
func Call(ctx context.Context, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// CallWithin returns what f returns, or late, which may be nil, if that takes longer than d. In that case f goes on.
func CallWithin(d time.Duration, late error, f func() error) error {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	if err := Call(ctx, f); err == nil || err != ctx.Err() {
		return err
	}
	return late
}

// Start calls f on a goroutine of its own. stop ends f's context, and waits until f has returned.
func Start(f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { f(ctx) })
	return func() {
		cancel()
		wg.Wait()
	}
}

// Semaphore has as many holders as its capacity, so with 1 it is a mutex. Unlike with sync.Mutex, a wait can be
// canceled, and simulated time passes during it.
type Semaphore chan struct{}

// Lock waits for a place.
func (s Semaphore) Lock() { s <- struct{}{} }

// Unlock frees a place.
func (s Semaphore) Unlock() { <-s }

// Acquire is Lock, unless ctx ends first.
func (s Semaphore) Acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Map calls f for all items at the same time, and returns the results in the items' order.
func Map[T, R any](items []T, f func(T) R) []R {
	results := make([]R, len(items))
	Each(len(items), len(items), func(i int) { results[i] = f(items[i]) })
	return results
}

// Each calls f for 0 to n-1, up to limit at a time, and waits for all calls.
func Each(n, limit int, f func(i int)) {
	var wg sync.WaitGroup
	running := make(Semaphore, limit)
	for i := range n {
		running.Lock()
		wg.Go(func() {
			defer running.Unlock()
			f(i)
		})
	}
	wg.Wait()
}

// UntilTick returns the time until the clock next shows a multiple of a period. If all periodic work waits for that,
// an idle process wakes once for all that is due, and waking costs more than the work.
func UntilTick(every time.Duration) time.Duration {
	early := every / 100 // a timer may end before its tick, while the clock is being slowed down
	return every + early - (time.Duration(time.Now().UnixNano())+early)%every
}

// NextTick returns a channel that delivers after UntilTick.
func NextTick(every time.Duration) <-chan time.Time { return time.After(UntilTick(every)) }

// Ticks yields at every tick of a time.Ticker, until ctx ends.
func Ticks(ctx context.Context, every time.Duration) func(yield func() bool) {
	return func(yield func() bool) {
		for tick := time.Tick(every); ; {
			select {
			case <-tick:
				if !yield() {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

// Event is a broadcast notification. The zero value is ready for use.
type Event struct {
	mu   sync.Mutex
	next chan struct{}
}

// After returns a channel that the next Signal closes.
func (e *Event) After() <-chan struct{} {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.next == nil {
		e.next = make(chan struct{})
	}
	return e.next
}

// Signal wakes all that wait.
func (e *Event) Signal() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.next != nil {
		close(e.next)
		e.next = nil
	}
}
