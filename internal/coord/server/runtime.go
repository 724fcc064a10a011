package server

import (
	"runtime"
	"sync"
	"time"

	"gopherwood/internal/platform/concurrent"
)

// Runtime is what a server has of goroutines and of time. Config.Runtime nil is Go's own: goroutines, sync.Cond,
// timers, the clock. A simulation brings another, in which goroutines are tasks of which one runs at a time, and
// everything where one may wait is a call of Park or of the connection (net.Conn) or the Replicator that the simulation
// has made.
//
// A task that parks holds no lock, so the locks of this package are never waited for there.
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

// runner is a server's goroutines and its time.
type runner struct {
	rt    Runtime   // constant; nil: Go's own
	start time.Time // constant
	wg    sync.WaitGroup
	quit  chan struct{} // closed when the server is
}

// isClosed says whether the server was closed.
func (r *runner) isClosed() bool { return concurrent.IsClosed(r.quit) }

// clock is the time of day.
func (r *runner) clock() time.Time {
	if r.rt != nil {
		return r.rt.Now()
	}
	return time.Now()
}

// now is the time since the server was made, in ns, monotonic.
func (r *runner) now() int64 {
	if r.rt != nil {
		return int64(r.rt.Now().Sub(r.start))
	}
	return int64(time.Since(r.start))
}

// spawn runs f on a goroutine that Close waits for.
func (r *runner) spawn(f func()) {
	if r.rt != nil {
		r.rt.Go(f)
		return
	}
	r.wg.Go(f)
}

// flushers is on how many goroutines the replies of a batch are sent at most.
func (r *runner) flushers() int {
	if r.rt != nil {
		return simulatedFlushers // nothing may depend on the machine
	}
	return runtime.GOMAXPROCS(0)
}

const simulatedFlushers = 4

// block is c.cond.Wait: the reader waits for wake. The caller holds mu and looks again at what it waits for.
func (c *conn) blockLocked() {
	if rt := c.srv.rt; rt != nil {
		c.mu.Unlock()
		rt.Park(c, 0)
		c.mu.Lock()
		return
	}
	c.cond.Wait()
}

// signal lets the reader look again.
func (c *conn) signal() {
	if rt := c.srv.rt; rt != nil {
		rt.Wake(c)
		return
	}
	c.cond.Signal()
}

// pause waits, unless the server is closed meanwhile.
func (r *runner) pause(d time.Duration) bool {
	_, ok := receive[struct{}](r, nil, d)
	return !ok && !r.isClosed()
}

// post sends v to a channel that has room for it, and for which somebody may wait in receive.
func post[T any](r *runner, ch chan T, v T) {
	ch <- v
	if r.rt != nil {
		r.rt.Wake(ch)
	}
}

// receive takes from ch what comes within d. ok is false if nothing came, or if the server is closed.
func receive[T any](r *runner, ch chan T, d time.Duration) (v T, ok bool) {
	if r.rt != nil {
		return receiveParked(r, ch, d)
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case v = <-ch:
		return v, true
	case <-t.C:
	case <-r.quit:
	}
	return v, false
}

// receiveParked is receive where tasks park.
func receiveParked[T any](r *runner, ch chan T, d time.Duration) (v T, ok bool) {
	var key any = ch
	if ch == nil {
		key = new(byte) // nobody wakes it
	}
	for until := r.rt.Now().Add(d); ; {
		select {
		case v = <-ch:
			return v, true
		default:
		}
		left := until.Sub(r.rt.Now())
		if left <= 0 || r.isClosed() {
			return v, false
		}
		r.rt.Park(key, left)
	}
}
