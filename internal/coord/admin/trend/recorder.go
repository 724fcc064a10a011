// Package trend keeps the last hour of a server's request rate, latency, session count and leader changes in memory,
// for the graphs of the web console.
//
// A Recorder reads counters that the server maintains anyway, so it adds nothing to the request path. It stores the
// differences between consecutive readings in a list of bounded length. Nothing is written to disk.
package trend

import (
	"sync"
	"time"
)

// Reading is the state of a server's counters at one moment.
type Reading struct {
	Requests      int64 // cumulative
	Reads, Writes Timer
	Sessions      int
	Leader        Leader
}

// Timer is the cumulative latency of one class of requests. The server resets it on srst and stat_reset.
type Timer struct {
	Count    int64
	Sum, Max time.Duration
}

// since returns what was added after an earlier reading. After a reset, that is everything the timer holds. A reset
// shows as a value that has decreased, or as a difference whose mean would exceed the maximum.
func (t Timer) since(was Timer) Timer {
	d := Timer{Count: t.Count - was.Count, Sum: t.Sum - was.Sum}
	if d.Count < 0 || d.Sum < 0 || t.Max < was.Max || d.Count > 0 && d.Sum/time.Duration(d.Count) > t.Max {
		return Timer{Count: t.Count, Sum: t.Sum}
	}
	return d
}

// Leader identifies the winner of an election. The zero value means that no leader is known.
type Leader struct {
	Server, Term uint64
}

// sample is what happened between two readings.
type sample struct {
	seq           int // counts all samples
	at            time.Time
	elapsed       time.Duration // 0 after a gap; then only sessions and elected are valid
	requests      int64
	reads, writes Timer
	sessions      int
	elected       Leader // zero unless the leader changed
}

// Recorder holds the samples. The zero value is ready to use, and its methods may be called concurrently.
type Recorder struct {
	mu     sync.Mutex
	all    []sample // oldest first; at most maxSamples
	next   int      // the seq of the next one
	last   Reading
	lastAt time.Time
	leader Leader // the last one known
}

// Run takes a reading now and then every Interval, until quit is closed.
func (r *Recorder) Run(quit <-chan struct{}, read func() Reading) {
	for {
		reading := read()
		r.Add(time.Now(), reading)
		select {
		case <-time.After(Interval):
		case <-quit:
			return
		}
	}
}

// Add records a reading.
func (r *Recorder) Add(at time.Time, now Reading) {
	at = at.Round(0) // the monotonic clock stops while the machine sleeps, which would hide that gap
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.all) > 0 && !r.all[len(r.all)-1].at.Before(at) { // the clock was set back
		r.all = r.all[:len(r.all)-1]
		r.next--
	}
	s := sample{seq: r.next, at: at, sessions: now.Sessions}
	if elapsed := at.Sub(r.lastAt); elapsed >= minSpacing && elapsed <= maxSpacing {
		s.elapsed, s.reads, s.writes = elapsed, now.Reads.since(r.last.Reads), now.Writes.since(r.last.Writes)
		if s.requests = now.Requests - r.last.Requests; s.requests < 0 {
			s.requests = now.Requests
		}
	}
	if now.Leader != (Leader{}) && now.Leader != r.leader {
		if r.leader != (Leader{}) { // the first leader that a server learns of is not a change
			s.elected = now.Leader
		}
		r.leader = now.Leader
	}
	r.all = append(r.all[max(0, len(r.all)+1-maxSamples):], s)
	r.next++
	r.last, r.lastAt = now, at
}
