// Package foreground lets a server's long scans yield to its clients.
//
// Go's scheduler has no priorities. While scans keep all CPUs busy, it polls the network and runs the other goroutines
// only every 10 ms, and a request needs that several times. So a scan sleeps between short steps while there are
// clients. It still gets half of the time, because the scans restore redundancy.
package foreground

import (
	"io"
	"sync/atomic"
	"time"
)

const (
	idleAfter = 100 * time.Millisecond // without a request, scans run at full speed
	step      = 2 * time.Millisecond   // of a Writer's work between rests
	maxRest   = 10 * time.Millisecond  // a longer step has mostly waited for a disk
	stepCheck = 16 << 10               // bytes that a Writer writes between readings of the clock
)

// Activity records when clients last used a server. It is safe for concurrent use. A nil one never has clients.
type Activity struct {
	began time.Time
	until atomic.Int64 // after began: when the clients count as idle
}

// New returns the activity of a server that has had no clients yet.
func New() *Activity { return &Activity{began: time.Now()} }

// Note records a request.
func (a *Activity) Note() { a.until.Store(int64(time.Since(a.began) + idleAfter)) }

// Rest ends a step of a scan. If there are clients, it sleeps for as long as the step took, and returns that time.
func (a *Activity) Rest(stepBegan time.Time) time.Duration {
	now := time.Now()
	if a == nil || now.Sub(a.began) >= time.Duration(a.until.Load()) {
		return 0
	}
	time.Sleep(min(now.Sub(stepBegan), maxRest))
	return time.Since(now)
}

// Writer returns a writer that makes the scan which writes to it rest. It adds those rests to a total, in nanoseconds.
func (a *Activity) Writer(w io.Writer, rested *atomic.Int64) io.Writer {
	return &writer{w: w, activity: a, rested: rested, stepBegan: time.Now()}
}

type writer struct {
	w         io.Writer
	activity  *Activity
	rested    *atomic.Int64
	stepBegan time.Time
	unchecked int // bytes
}

func (w *writer) Write(b []byte) (int, error) {
	if w.unchecked += len(b); w.unchecked >= stepCheck {
		if w.unchecked = 0; time.Since(w.stepBegan) >= step {
			w.rested.Add(int64(w.activity.Rest(w.stepBegan)))
			w.stepBegan = time.Now()
		}
	}
	return w.w.Write(b)
}
