package console

import (
	"context"
	"errors"
	"math"
	"net/http"
	"net/url"
	"slices"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
)

// lookback reads this server's history backward for one visitor. The journal reads only forward, so it takes one range of
// zxids after another, each small enough for a single page.
type lookback struct {
	Path     string
	Disabled bool  // there is no history
	Reached  int64 // everything above this zxid has been examined
	Withheld int
	Older    string // link; "": there is nothing older
	Newest   string // link; "": this is the first page

	c      *Console
	v      *visit
	filter change.Filter

	take  func(*change.Transaction) (more bool) // newest first; it must keep no data
	cross func(breakView)                       // is told of each gap and reset, and of the beginning

	intervals []change.Interval
	from      int64 // the newest zxid examined
	span      int64 // of the next range
}

// breakView is where the history does not continue.
type breakView struct {
	Kind           string // "gap", "reset", "start" (of what is held) or "origin" (of the ensemble)
	From, Until    time.Time
	After, Through int64
}

func (c *Console) hasHistory() bool { return c.History != nil && c.Server.History().Journal() != nil }

func (c *Console) lookBack(v *visit, f change.Filter) lookback {
	return lookback{Path: f.Path, Disabled: !c.hasHistory(), c: c, v: v, filter: f}
}

// run goes back from the query's zxid "until" or from now, until take has enough or lookbackTime is over.
// The links lead to page, with the query here.
func (l *lookback) run(page string, here url.Values) error {
	ctx := l.v.request.Context()
	select {
	case l.c.looking <- struct{}{}:
		defer func() { <-l.c.looking }()
	case <-time.After(2 * lookbackTime):
		return trouble{status: http.StatusServiceUnavailable, Text: "Too many history pages are being loaded. Try again."}
	}
	if err := l.begin(); err != nil {
		return err
	}
	if l.v.query.Has("until") {
		l.Newest = page + "?" + here.Encode()
	}
	deadline := time.Now().Add(lookbackTime)
	for i, in := range slices.Backward(l.intervals) {
		if l.Reached < in.After {
			continue
		}
		for l.Reached = min(l.Reached, in.Through); l.Reached > in.After; {
			more, err := l.step(ctx, in.After)
			if _, gone := errors.AsType[*change.GapError](err); gone { // retention or damage, since begin
				l.cross(breakView{Kind: "start", Through: l.Reached})
				return nil
			} else if err != nil {
				return trouble{status: http.StatusServiceUnavailable, Text: "Cannot read the history: " + err.Error() + "."}
			}
			if !more || time.Now().After(deadline) {
				here.Set("until", change.Hex(l.Reached).String())
				l.Older = page + "?" + here.Encode()
				return nil
			}
		}
		l.cross(breakBefore(l.intervals, i))
	}
	return nil
}

func (l *lookback) begin() error {
	until := change.Hex(math.MaxInt64)
	if text := l.v.query.Get("until"); text != "" && (until.UnmarshalText([]byte(text)) != nil || until < 0) {
		return trouble{status: http.StatusBadRequest, Text: "Invalid zxid. Example: 0x1f."}
	}
	if _, err := l.c.History.Status(); err != nil {
		return trouble{status: http.StatusServiceUnavailable, Text: "Cannot read the history: " + err.Error() + "."}
	}
	l.intervals, l.Reached, l.span = l.c.Server.History().Journal().Intervals(l.filter), int64(until), firstSpan
	if n := len(l.intervals); n > 0 {
		if l.from = min(l.Reached, l.intervals[n-1].Through); l.Reached < l.intervals[0].After {
			l.cross(breakBefore(l.intervals, 0))
		}
	}
	return nil
}

// step reads the next range above floor. If that does not fit into a page, it only shortens the range.
func (l *lookback) step(ctx context.Context, floor int64) (more bool, err error) {
	l.span = min(l.span, l.Reached-floor)
	q := historywire.Query{Filter: l.filter, After: l.Reached - l.span, HasAfter: true, Until: l.Reached}
	more = true
	err = l.c.History.Read(ctx, l.v.auth, q, func(p *change.Page) {
		if p.Through < q.Until {
			l.span = max(l.span/4, 1)
			return
		}
		l.Withheld += p.Withheld
		for i := len(p.Transactions) - 1; i >= 0 && more; i-- {
			more, l.Reached = l.take(&p.Transactions[i]), p.Transactions[i].Zxid-1
		}
		if more {
			l.Reached, l.span = q.After, max(2*l.span, firstSpan/4)
		}
	})
	return more, err
}

// breakBefore describes what precedes an interval.
func breakBefore(all []change.Interval, i int) breakView {
	b := breakView{Kind: "start", Through: all[i].After}
	if all[i].FromMs != 0 {
		b.Until = time.UnixMilli(all[i].FromMs)
	}
	switch {
	case i > 0 && (!all[i].Reset || all[i-1].Through < all[i].After-1):
		b.Kind, b.After, b.From = "gap", all[i-1].Through, time.UnixMilli(all[i-1].UntilMs)
	case all[i].Reset:
		b.Kind = "reset"
	case all[i].After == 0:
		b.Kind = "origin"
	}
	return b
}

// authorView is who made a change, and why.
type authorView struct {
	change.Author
	Cause string // "": a client's write
}

var causes = map[change.Cause]string{
	change.CauseClose: "session closed", change.CauseExpiry: "session expired", change.CauseReap: "empty container or expired TTL",
	change.CauseZooKeeper: "from ZooKeeper", change.CauseUndo: "undo",
}
