package trend

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

var start = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// fake is a server with a clock of its own, and its recorder.
type fake struct {
	Recorder
	Reading
	now time.Time
}

func newFake() *fake {
	f := &fake{now: start, Reading: Reading{Sessions: 7, Leader: Leader{Server: 1, Term: 1}}}
	f.step(0)
	return f
}

func (f *fake) step(d time.Duration) {
	f.now = f.now.Add(d)
	f.Add(f.now, f.Reading)
}

// write has the server answer n writes in ms milliseconds each.
func (f *fake) write(n, ms int64) *fake {
	d := time.Duration(ms) * time.Millisecond
	f.Requests += n
	f.Writes = Timer{f.Writes.Count + n, f.Writes.Sum + time.Duration(n)*d, max(f.Writes.Max, d)}
	return f
}

// expect compares a series with its text: SECOND=VALUE for each point, with a dash between joined points.
func expect(t *testing.T, name string, s Series, want string) {
	t.Helper()
	var b strings.Builder
	for _, p := range s {
		if p.Joined {
			b.WriteString(" -")
		}
		fmt.Fprintf(&b, " %g=%g", p.At.Sub(start).Seconds(), p.Value)
	}
	if got := strings.TrimSpace(b.String()); got != want {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestStartup(t *testing.T) {
	var r Recorder
	if w := r.Window(start); w.Span != 5*time.Minute || len(w.Requests)+len(w.Sessions) != 0 {
		t.Errorf("no readings: %+v", w)
	}
	r.Add(start, Reading{Requests: 1000, Writes: Timer{1000, time.Second, time.Second}, Sessions: 3, Leader: Leader{2, 9}})
	w := r.Window(start.Add(time.Second))
	expect(t, "requests", w.Requests, "")
	expect(t, "latency", w.WriteMs, "")
	expect(t, "sessions", w.Sessions, "0=3")
	if len(w.Elections) != 0 || !w.End.Equal(start) {
		t.Errorf("one reading: %+v", w)
	}
}

func TestIdleHasRateButNoLatency(t *testing.T) {
	f := newFake()
	f.write(50, 2).step(Interval)
	f.write(100, 8).step(2 * Interval) // late, but not a gap
	f.step(Interval)
	f.write(5, 1).step(Interval)
	w := f.Window(f.now)
	expect(t, "requests", w.Requests, "5=10 - 15=10 - 20=0 - 25=1")
	expect(t, "writes", w.WriteMs, "5=2 - 15=8 25=1")
	expect(t, "reads", w.ReadMs, "")
}

func TestCounterReset(t *testing.T) {
	for _, tc := range []struct {
		name  string
		n, ms int64 // after the reset; before it, 100 writes of 4 ms
	}{
		{"lower count", 50, 9},
		{"lower maximum", 1000, 3},
		{"impossible mean", 105, 9},
	} {
		f := newFake()
		f.write(100, 4).step(Interval)
		f.Writes = Timer{}
		f.write(tc.n, tc.ms).step(Interval)
		w := f.Window(f.now)
		expect(t, tc.name, w.WriteMs, fmt.Sprintf("5=4 - 10=%d", tc.ms))
		expect(t, tc.name, w.Requests, fmt.Sprintf("5=20 - 10=%d", tc.n/5))
	}
	f := newFake()
	f.write(100, 4).step(Interval)
	f.Requests = 10
	f.step(Interval)
	expect(t, "request counter", f.Window(f.now).Requests, "5=20 - 10=2")
}

func TestGap(t *testing.T) {
	f := newFake()
	f.write(5, 1).step(Interval)
	if now := f.now.Add(time.Minute); !f.Window(now).End.Equal(now) {
		t.Error("the window does not move on while readings are missing")
	}
	if w := f.Window(f.now.Add(2 * Retention)); len(w.Sessions) != 0 {
		t.Errorf("expired samples: %+v", w)
	}
	f.write(1e6, 500).step(time.Minute)
	f.write(10, 2).step(Interval)
	w := f.Window(f.now)
	expect(t, "requests", w.Requests, "5=1 70=2")
	expect(t, "writes", w.WriteMs, "5=1 70=2")
	expect(t, "sessions", w.Sessions, "0=7 - 5=7 65=7 - 70=7")
}

func TestClockSetBack(t *testing.T) {
	f := newFake()
	for range 4 {
		f.write(5, 1).step(Interval)
	}
	f.write(5, 1).step(-12 * time.Second)
	f.write(10, 1).step(Interval)
	f.write(10, 1).step(time.Millisecond)
	expect(t, "requests", f.Window(f.now).Requests, "5=1 13=2")
}

func TestElections(t *testing.T) {
	f := newFake()
	for _, l := range []Leader{{1, 1}, {}, {1, 1}, {}, {0, 2}, {0, 2}, {0, 4}, {3, 5}} {
		f.Leader = l
		f.step(Interval)
	}
	want := []Election{{start.Add(5 * Interval), Leader{0, 2}}, {start.Add(7 * Interval), Leader{0, 4}}, {start.Add(8 * Interval), Leader{3, 5}}}
	if got := f.Window(f.now).Elections; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestWindowGrowsToAnHour(t *testing.T) {
	f := newFake()
	f.Leader.Term++
	for _, tc := range []struct {
		age, span time.Duration
		elections int
	}{
		{5 * time.Minute, 5 * time.Minute, 1},
		{6 * time.Minute, 15 * time.Minute, 1},
		{16 * time.Minute, time.Hour, 1},
		{3 * time.Hour, time.Hour, 0},
	} {
		for f.now.Sub(start) < tc.age {
			f.write(30, 1).step(Interval)
			f.write(10, 5).step(Interval)
		}
		w := f.Window(f.now)
		if w.Span != tc.span || len(w.Elections) != tc.elections || len(w.Requests) > maxPoints+1 {
			t.Errorf("after %v: span %v, %d elections, %d points", tc.age, w.Span, len(w.Elections), len(w.Requests))
		}
		if covered, want := w.End.Sub(w.Requests[0].At), min(tc.age, Retention); covered > want || covered < want-time.Minute {
			t.Errorf("after %v: the points cover %v", tc.age, covered)
		}
	}
	w := f.Window(f.now)
	for i := 1; i < len(w.Requests)-1; i++ { // the outer groups may be partial
		if r, l := w.Requests[i], w.WriteMs[i]; r.Value != 4 || l.Value != 2 || !r.Joined {
			t.Fatalf("merged point %d: %+v and %+v, want 4 requests/s and a weighted mean of 2 ms", i, r, l)
		}
	}
}

func TestMergeKeepsGaps(t *testing.T) {
	for before := range 4 { // at each position in a group
		f := newFake()
		for range 1 + before {
			f.write(5, 1).step(Interval)
		}
		f.step(30 * time.Minute)
		f.write(50, 1).step(Interval)
		r := f.Window(f.now).Requests
		if n := len(r); n < 2 || r[n-2].Value != 1 || r[n-1].Value != 10 || r[n-1].Joined {
			t.Errorf("%d samples before the gap: %+v", 1+before, r)
		}
	}
}

func TestRun(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(start))
		var r Recorder
		var reading Reading
		quit := make(chan struct{})
		time.AfterFunc(2*Interval+time.Second, func() { close(quit) })
		r.Run(quit, func() Reading {
			reading.Requests += 15
			return reading
		})
		expect(t, "requests", r.Window(time.Now()).Requests, "5=3 - 10=3")
	})
}
