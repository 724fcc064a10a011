package undoscope

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/history"
	"gopherwood/history/change"
)

// deleteLog is a history of one session's deletes, whose zxids count from 1.
type deleteLog []change.Transaction

const logStartMs = 1_700_000_000_000

// add deletes each path after a pause. A path that ends in "*" was written just before.
func (l *deleteLog) add(pause time.Duration, paths ...string) {
	for _, path := range paths {
		zxid, timeMs, before := int64(len(*l)+1), int64(logStartMs), &change.Node{Kind: change.Persistent}
		if zxid > 1 {
			timeMs = (*l)[zxid-2].TimeMs + pause.Milliseconds()
		}
		path, written := strings.CutSuffix(path, "*")
		if written {
			before.Stat.Mzxid = zxid - 1
		}
		*l = append(*l, change.Transaction{
			Zxid: zxid, TimeMs: timeMs, Cause: change.CauseClient, Author: change.Author{Session: 7},
			Changes: []change.Change{{Op: change.OpDelete, Path: path, Before: before}},
		})
	}
}

func (l deleteLog) Pages(_ context.Context, f change.Filter, after, until int64) iter.Seq2[change.Page, error] {
	return func(yield func(change.Page, error) bool) {
		yield(change.Page{Transactions: slices.DeleteFunc(slices.Clone(l), func(t change.Transaction) bool {
			return t.Zxid <= after || t.Zxid > until || !f.Matches(t.Changes[0].Op, t.Changes[0].Path)
		})}, nil)
	}
}

func (l deleteLog) Resolve(_ context.Context, m change.Moment) (zxid int64, _ error) {
	for _, t := range l {
		if t.TimeMs <= m.Time.UnixMilli() {
			zxid = t.Zxid
		}
	}
	return zxid, nil
}

func TestDeletionSearch(t *testing.T) {
	var long, paused, queue deleteLog
	long.add(0, "/app/a")
	for i := range 100 {
		long.add(30*time.Second, fmt.Sprint("/app/b/", i))
		queue.add(30*time.Second, fmt.Sprint("/app/", i, "*"))
	}
	long.add(0, "/app/b", "/app")
	queue.add(0, "/app")
	paused.add(0, "/app/a/x", "/app/a", "/other")
	paused.add(2*time.Minute, "/app")
	undone := slices.Clone(paused)
	undone[2].Cause, undone[2].Changes = change.CauseUndo, []change.Change{{Op: change.OpCreate, Path: "/app/a", After: &change.Node{}}}

	for name, c := range map[string]struct {
		log    deleteLog
		asked  int // the index of the delete that was listed
		window change.Interval
		want   string
	}{
		"50 minutes, from its end":   {long, 102, change.Interval{}, "/app: 103 after 0, truncated false, []"},
		"50 minutes, from its start": {long, 0, change.Interval{}, "/app: 103 after 0, truncated false, []"},
		"start has expired":          {long, 102, change.Interval{After: 3, FromMs: long[2].TimeMs}, "/app: 100 after 3, truncated true, []"},
		"after a reset":              {long, 102, change.Interval{After: 3, FromMs: long[2].TimeMs, Reset: true}, "/app: 100 after 3, truncated false, []"},
		"a pause":                    {paused, 3, change.Interval{}, "/app: 1 after 3, truncated false, [/app/a: 2 after 0]"},
		"an earlier undo":            {undone, 3, change.Interval{}, "/app: 1 after 3, truncated false, []"},
		"a queue in use":             {queue, 100, change.Interval{}, "/app: 21 after 80, truncated true, []"},
	} {
		var listed history.Deletions
		listed.Add(c.log[c.asked])
		g, err := Search{c.log, "/", c.window}.Find(t.Context(), listed.Runs()[0])
		if got := fmt.Sprintf("%s: %d after %d, truncated %t, %v", g.Path, g.Count, g.UndoTo, g.Truncated, related(g)); got != c.want || err != nil {
			t.Errorf("%s: got %s, %v; want %s", name, got, err, c.want)
		}
	}
}

func related(g Group) (all []string) {
	for _, r := range g.Related {
		all = append(all, fmt.Sprintf("%s: %d after %d", r.Path, r.Count, r.UndoTo))
	}
	return all
}
