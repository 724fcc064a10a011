package console

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/coord/admin/trend"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/platform/webui"
)

// The coordinate system of a plot, as in the viewBox of pages/graphs.html. The browser stretches it to the available
// width; the axis labels are HTML, so they keep their size.
const plotWidth, plotHeight = 1000, 200

// graphsView is the graphs of the overview. They show only totals that /metrics also serves without authentication.
type graphsView struct {
	Period, Start string // "5 minutes", "5 min ago"
	Graphs        []graph
	Marks         []mark // all leader changes
	Latest        []mark // the last few, newest first
	Earlier       int    // how many are not among those
}

type graph struct {
	Title, Scope string
	Ticks        [3]string // of the y axis, from the top
	Lines        []line
	Summary      string // text alternative
}

type line struct {
	Name    string // "" if it is the graph's only line
	Path    string // SVG path data
	Current string
}

type mark struct {
	X int
	trend.Election
}

// measure is what a graph shows. Its y axis reaches at least minTop.
type measure struct {
	title, scope, unit string
	minTop             float64
	series             []namedSeries
}

type namedSeries struct {
	name string
	trend.Series
}

// Record samples the server's counters for the graphs until quit is closed.
func (c *Console) Record(quit <-chan struct{}) {
	c.trend.Run(quit, func() trend.Reading { return readingOf(c.Server) })
}

func readingOf(srv *server.Server) trend.Reading {
	a := srv.Account()
	timer := func(l *metrics.Latency) trend.Timer { return trend.Timer{Count: l.Count(), Sum: l.Sum(), Max: l.Max()} }
	r := trend.Reading{Reads: timer(a.Reads), Writes: timer(a.Writes), Sessions: a.Sessions}
	for _, op := range a.Operations { // unlike packets_received, these survive srst and leave out four-letter words
		r.Requests += op.Count
	}
	if rep := srv.Replica(); rep != nil {
		if l := rep.Status().Leadership; l.Leader != 0 {
			r.Leader = trend.Leader{Server: l.Leader.Number(), Term: l.Term}
		}
	}
	return r
}

func graphsOf(w trend.Window) *graphsView {
	minutes := int64(w.Span / time.Minute)
	view := &graphsView{Period: webui.Plural(minutes, "minute"), Start: fmt.Sprintf("%d min ago", minutes)}
	for _, m := range []measure{
		{"Requests/s", "this server", "", 2, []namedSeries{{"", w.Requests}}},
		{"Mean latency", "this server", " ms", 0.02, []namedSeries{{"write", w.WriteMs}, {"read", w.ReadMs}}},
		{"Sessions", "ensemble", "", 2, []namedSeries{{"", w.Sessions}}},
	} {
		view.Graphs = append(view.Graphs, m.graph(w))
	}
	for _, e := range w.Elections {
		view.Marks = append(view.Marks, mark{xOf(w, e.At), e})
	}
	view.Earlier = max(0, len(view.Marks)-electionsShown)
	view.Latest = slices.Clone(view.Marks[view.Earlier:])
	slices.Reverse(view.Latest)
	return view
}

func (m measure) graph(w trend.Window) graph {
	top := m.minTop
	for _, s := range m.series {
		top = max(top, peak(s.Series))
	}
	top = 2 * roundUp(top/2)
	g := graph{Title: m.title, Scope: m.scope, Ticks: [3]string{compact(top) + m.unit, compact(top/2) + m.unit, "0"}}
	var summary []string
	for _, s := range m.series {
		l, text := line{Name: s.name, Path: pathOf(w, s.Series, top), Current: "–"}, "no data"
		if n := len(s.Series); n > 0 {
			text = "peak " + decimal(peak(s.Series)) + m.unit
			if last := s.Series[n-1]; last.At.Equal(w.End) {
				l.Current = decimal(last.Value) + m.unit
				text = "now " + l.Current + ", " + text
			}
		}
		g.Lines, summary = append(g.Lines, l), append(summary, strings.TrimSpace(s.name+" "+text))
	}
	g.Summary = fmt.Sprintf("%s, %s: %s. %s.", m.title, m.scope, strings.Join(summary, "; "), webui.Plural(int64(len(w.Elections)), "leader change"))
	return g
}

// pathOf draws a series. Each segment begins with a line of length zero, so that a single point shows as a dot.
func pathOf(w trend.Window, s trend.Series, top float64) string {
	var b strings.Builder
	for _, p := range s {
		x, y := xOf(w, p.At), int(math.Round(plotHeight*(1-p.Value/top)))
		if p.Joined {
			fmt.Fprintf(&b, "L%d %d", x, y)
		} else {
			fmt.Fprintf(&b, "M%d %dh0", x, y)
		}
	}
	return b.String()
}

func xOf(w trend.Window, at time.Time) int {
	return int(math.Round(plotWidth * (1 - w.End.Sub(at).Seconds()/w.Span.Seconds())))
}

func peak(s trend.Series) (v float64) {
	for _, p := range s {
		v = max(v, p.Value)
	}
	return v
}

// roundUp returns the next number with one significant digit. v is positive.
func roundUp(v float64) float64 {
	unit := math.Pow(10, math.Floor(math.Log10(v)))
	return math.Ceil(v/unit) * unit
}

// compact formats an axis value: 0.05, 40, 12k, 1.2M.
func compact(v float64) string {
	switch {
	case v >= 1e6:
		return decimal(v/1e6) + "M"
	case v >= 1e3:
		return decimal(v/1e3) + "k"
	}
	return decimal(v)
}

// decimal formats a value with two significant digits, or as a whole number from 10 on.
func decimal(v float64) string {
	if v >= 10 {
		return webui.Count(int64(math.Round(v)))
	}
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', 2, 64), 64) // the text is a valid number
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}
