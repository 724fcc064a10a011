// Package task gives a server its goroutines and its time, so that a simulation can replace both.
package task

import (
	"sync"
	"time"

	"gopherwood/internal/platform/concurrent"
)

// Runtime is what a server has of goroutines and of time. Nil is Go's own: goroutines, sync.Cond,
// timers, the clock. A simulation brings another, in which goroutines are tasks of which one runs at a time, and
// everything where one may wait is a call of Park or of the connection (net.Conn) or the Replicator that the simulation
// has made.
//
// A task that parks holds no lock, so the locks of the server are never waited for there.
type Runtime interface {
	// Now is the time. Differences of two are those of a monotonic clock.
	Now() time.Time
	// Go runs f as a task of its own. It does not wait for it, nor run any of it before it returns.
	Go(f func())
	// Park makes the calling task wait until Wake is called with the same key, or until d is over; 0: for as long as it
	// takes. It may return without either. At most one task waits at a key.
	Park(key any, d time.Duration)
	// Wake lets the task go on that waits at key. If there is none, nothing happens, now or later.
	Wake(key any)
}

// Runner is a server's goroutines and its time.
type Runner struct {
	Runtime    Runtime   // constant; nil: Go's own
	Started    time.Time // constant
	Goroutines sync.WaitGroup
	mu         sync.Mutex    // orders Enter and Stop
	Quit       chan struct{} // closed when the server is
}

// Init starts the clock.
func (r *Runner) Init(rt Runtime) {
	r.Runtime, r.Quit = rt, make(chan struct{})
	r.Started = r.Now()
}

// Enter adds the caller to Goroutines, unless the runner is closed.
func (r *Runner) Enter() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.Closed() {
		r.Goroutines.Add(1)
	}
	return !r.Closed()
}

// Stop closes the runner, which ends all waits. It is idempotent.
func (r *Runner) Stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.Closed() {
		close(r.Quit)
	}
}

// Age is the time since the start, monotonic.
func (r *Runner) Age() time.Duration { return time.Duration(r.Nanos()) }

// Wait blocks until Notify is called for signal, or d has passed. It returns false if the runner is closed.
func (r *Runner) Wait(signal chan struct{}, d time.Duration) bool {
	Receive(r, signal, d)
	return !r.Closed()
}

// Notify ends the current or the next Wait for signal, which must have a capacity of one.
func (r *Runner) Notify(signal chan struct{}) {
	select {
	case signal <- struct{}{}:
		if r.Runtime != nil {
			r.Runtime.Wake(signal)
		}
	default:
	}
}

// Closed says whether the server was closed.
func (r *Runner) Closed() bool { return concurrent.IsClosed(r.Quit) }

// Now is the time of day.
func (r *Runner) Now() time.Time {
	if r.Runtime != nil {
		return r.Runtime.Now()
	}
	return time.Now()
}

// Nanos is the time since the server was made, in ns, monotonic.
func (r *Runner) Nanos() int64 {
	if r.Runtime != nil {
		return int64(r.Runtime.Now().Sub(r.Started))
	}
	return int64(time.Since(r.Started))
}

// Go runs f on a goroutine that Goroutines counts.
func (r *Runner) Go(f func()) {
	if r.Runtime != nil {
		r.Runtime.Go(f)
		return
	}
	r.Goroutines.Go(f)
}

// Sleep waits, unless the server is closed meanwhile.
func (r *Runner) Sleep(d time.Duration) bool { return r.Wait(nil, d) }

// SleepToTick is Sleep for periodic work (concurrent.UntilTick). Simulated servers keep the phases of their starts.
func (r *Runner) SleepToTick(every time.Duration) bool {
	if r.Runtime == nil {
		every = concurrent.UntilTick(every)
	}
	return r.Sleep(every)
}

// Post sends v to a channel that has room for it, and for which somebody may wait in Receive.
func Post[T any](r *Runner, ch chan T, v T) {
	ch <- v
	if r.Runtime != nil {
		r.Runtime.Wake(ch)
	}
}

// Receive takes from ch what comes within d. ok is false if nothing came, or if the server is closed.
func Receive[T any](r *Runner, ch chan T, d time.Duration) (v T, ok bool) {
	if r.Runtime != nil {
		return receiveParked(r, ch, d)
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case v = <-ch:
		return v, true
	case <-t.C:
	case <-r.Quit:
	}
	return v, false
}

// receiveParked is Receive where tasks park.
func receiveParked[T any](r *Runner, ch chan T, d time.Duration) (v T, ok bool) {
	var key any = ch
	if ch == nil {
		key = new(byte) // nobody wakes it
	}
	for until := r.Runtime.Now().Add(d); ; {
		select {
		case v = <-ch:
			return v, true
		default:
		}
		left := until.Sub(r.Runtime.Now())
		if left <= 0 || r.Closed() {
			return v, false
		}
		r.Runtime.Park(key, left)
	}
}
