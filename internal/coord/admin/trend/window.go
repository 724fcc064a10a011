package trend

import (
	"slices"
	"time"
)

// Window is the recorded data of the period from End-Span to End.
type Window struct {
	End  time.Time
	Span time.Duration

	Requests        Series // per second
	ReadMs, WriteMs Series // mean latency; undefined while there are no such requests
	Sessions        Series
	Elections       []Election // oldest first
}

// Series is a value over time, oldest first.
type Series []Point

// Point is the value of the interval that ends at At.
type Point struct {
	At    time.Time
	Value float64
	// Joined is false if the value is unknown or undefined just before this point, so that no line leads to it.
	Joined bool
}

// Election is a leader change. At is the first reading that showed it; of several changes between two readings, only
// the last is seen.
type Election struct {
	At time.Time
	Leader
}

// Window returns the data up to now. While readings arrive on time it ends at the latest one, so it changes only once
// per Interval.
func (r *Recorder) Window(now time.Time) Window {
	r.mu.Lock()
	all := slices.Clone(r.all)
	r.mu.Unlock()
	w := Window{End: now.Round(0), Span: spans[0]}
	if n := len(all); n > 0 && w.End.Sub(all[n-1].at) <= maxSpacing {
		w.End = all[n-1].at
	}
	all = slices.DeleteFunc(all, func(s sample) bool { return w.End.Sub(s.at) > Retention })
	if len(all) == 0 {
		return w
	}
	w.Span = spans[slices.IndexFunc(spans[:], func(span time.Duration) bool { return w.End.Sub(all[0].at) <= span })]
	for _, s := range all {
		if s.elected != (Leader{}) {
			w.Elections = append(w.Elections, Election{s.at, s.elected})
		}
	}
	all = merge(all, max(1, int(w.Span/Interval)/maxPoints))
	w.Requests = series(all, func(s sample) (float64, bool) { return float64(s.requests) / s.elapsed.Seconds(), s.elapsed > 0 })
	w.ReadMs = series(all, func(s sample) (float64, bool) { return s.reads.meanMs() })
	w.WriteMs = series(all, func(s sample) (float64, bool) { return s.writes.meanMs() })
	w.Sessions = series(all, func(s sample) (float64, bool) { return float64(s.sessions), true })
	return w
}

// merge combines up to n consecutive samples into one, but never across a gap. Groups are aligned to sequence numbers,
// so that a curve keeps its shape as the window moves.
func merge(all []sample, n int) (merged []sample) {
	for _, s := range all {
		if i := len(merged) - 1; i >= 0 && merged[i].seq/n == s.seq/n && merged[i].elapsed > 0 && s.elapsed > 0 {
			m := merged[i]
			s.elapsed, s.requests = s.elapsed+m.elapsed, s.requests+m.requests
			s.reads, s.writes = s.reads.plus(m.reads), s.writes.plus(m.writes)
			merged = merged[:i]
		}
		merged = append(merged, s)
	}
	return merged
}

// series returns a point for each sample that has a value.
func series(all []sample, value func(sample) (v float64, defined bool)) (points Series) {
	previous := false
	for _, s := range all {
		v, defined := value(s)
		if defined {
			points = append(points, Point{At: s.at, Value: v, Joined: previous && s.elapsed > 0})
		}
		previous = defined
	}
	return points
}

func (t Timer) plus(o Timer) Timer { return Timer{Count: t.Count + o.Count, Sum: t.Sum + o.Sum} }

func (t Timer) meanMs() (ms float64, defined bool) {
	return float64(t.Sum) / float64(t.Count) / float64(time.Millisecond), t.Count > 0
}
