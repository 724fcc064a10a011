package console

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"gopherwood/internal/coord/admin/trend"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// drawn renders the graphs of a window.
func drawn(t *testing.T, w trend.Window) *reply {
	t.Helper()
	var b bytes.Buffer
	if err := templates()["overview"].ExecuteTemplate(&b, "graphs", graphsOf(w)); err != nil {
		t.Fatal(err)
	}
	doc, err := html.Parse(&b)
	if err != nil {
		t.Fatal(err)
	}
	return &reply{t: t, doc: doc}
}

func TestGraphs(t *testing.T) {
	end := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	point := func(minutesAgo time.Duration, v float64, joined bool) trend.Point {
		return trend.Point{At: end.Add(-minutesAgo * time.Minute), Value: v, Joined: joined}
	}
	w := trend.Window{
		End: end, Span: time.Hour,
		Requests: trend.Series{point(60, 0, false), point(45, 11_400, true), point(15, 3000, false), point(0, 6000, true)},
		WriteMs:  trend.Series{point(30, 1.5, false)},
		ReadMs:   trend.Series{point(0, 0.0123, false)},
	}
	for i := range uint64(5) {
		w.Elections = append(w.Elections, trend.Election{At: end.Add(time.Duration(i)*6*time.Minute - 30*time.Minute), Leader: trend.Leader{Server: i, Term: 10 + i}})
	}
	page := drawn(t, w)
	paths := page.all("path", "d")
	for _, want := range []string{"M0 200h0L250 10M750 150h0L1000 100", "M500 13h0", "M1000 198h0", "M500 0V200M600 0V200M700 0V200M800 0V200M900 0V200"} {
		if !slices.Contains(paths, want) {
			t.Errorf("no path %q in %q", want, paths)
		}
	}
	for _, want := range []string{"Last 60 minutes", "6,000 12k 6k 0 60 min ago now", "write – read 0.012 ms 1.6 ms 0.8 ms 0", "changes: server 4 elected at 11:54:00 UTC (term 14)", "(term 12), and 2 earlier"} {
		if !strings.Contains(text(page.doc), want) {
			t.Errorf("no %q in %q", want, text(page.doc))
		}
	}
	want := []string{
		"Requests/s, this server: now 6,000, peak 11,400. 5 leader changes.",
		"Mean latency, this server: write peak 1.5 ms; read now 0.012 ms, peak 0.012 ms. 5 leader changes.",
		"Sessions, ensemble: no data. 5 leader changes.",
	}
	if got := page.all("svg", "aria-label"); !slices.Equal(got, want) {
		t.Errorf("text alternatives: %q", got)
	}
	if got := page.all("svg", "viewBox")[0]; got != fmt.Sprintf("0 0 %d %d", plotWidth, plotHeight) {
		t.Errorf("viewBox %q does not match the plot's size", got)
	}
}

func TestGraphsWithoutData(t *testing.T) {
	got := text(drawn(t, new(trend.Recorder).Window(time.Now())).doc)
	for _, want := range []string{"Last 5 minutes", "Requests/s this server – 2 1 0", "0.02 ms 0.01 ms 0", "No leader changes"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in %q", want, got)
		}
	}
}

// TestGraphsOfServer reads a real server's counters, at chosen times, with srst in between.
func TestGraphsOfServer(t *testing.T) {
	t.Parallel()
	for _, observe := range []bool{true, false} {
		r := newRig(t, 1, func(c *server.Config, _ *Config) { c.Unobserved = !observe })
		s, c := r.sites[0], r.client(bob)
		first := readingOf(s.Server)
		for i := range 10 {
			r.Create(c, fmt.Sprint("/secret", i), "", zk.ModePersistent, only(bob))
		}
		poll.Until(r.t, "the writes are counted", func() bool {
			now := readingOf(s.Server)
			return now.Requests >= first.Requests+10 && now.Writes.Count >= first.Writes.Count+10 && now.Writes.Sum > 0
		})
		before := readingOf(s.Server)
		s.Server.ResetStats()
		after := readingOf(s.Server)
		if after.Requests < before.Requests || after.Writes.Count != 0 || after.Sessions != 1 || after.Leader.Server != s.Server.Config().ID || after.Leader.Term == 0 {
			t.Errorf("before srst %+v, after it %+v", before, after)
		}
		now := time.Now()
		for i, reading := range []trend.Reading{first, before, after} {
			s.pages.trend.Add(now.Add(time.Duration(i)*trend.Interval), reading)
		}
		got := strings.Join(s.browser(t).get("").all("svg", "aria-label"), "\n")
		if !strings.Contains(got, "write peak ") || !strings.Contains(got, "Sessions, ensemble: ") || !strings.Contains(got, "peak 1. 0 leader changes") {
			t.Errorf("the overview's graphs: %s", got)
		}
	}
}

// BenchmarkGraphs renders a full hour.
func BenchmarkGraphs(b *testing.B) {
	var rec trend.Recorder
	var r trend.Reading
	now := time.Now()
	for i := range int64(trend.Retention / trend.Interval) {
		n := 1000 + i*i%997
		r.Requests, r.Sessions = r.Requests+2*n, int(n)
		r.Writes = trend.Timer{Count: r.Writes.Count + n, Sum: r.Writes.Sum + time.Second, Max: time.Second}
		r.Reads, now = r.Writes, now.Add(trend.Interval)
		rec.Add(now, r)
	}
	var page bytes.Buffer
	b.ReportAllocs()
	for b.Loop() {
		page.Reset()
		if err := templates()["overview"].ExecuteTemplate(&page, "graphs", graphsOf(rec.Window(now))); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(page.Len()), "B/page")
}
