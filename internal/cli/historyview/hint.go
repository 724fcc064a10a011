package historyview

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/zk"
)

// deletionFinder picks the deletions in a listing that the user may want to undo.
type deletionFinder struct {
	path     string // that was asked for
	all      history.Deletions
	restored map[string]int64 // the last zxid at which an undo has created a path
}

func (f *deletionFinder) add(t change.Transaction) {
	if t.Cause != change.CauseReap { // it would only be reaped again
		f.all.Add(t)
	}
	for _, c := range t.Changes {
		if t.Cause == change.CauseUndo && c.Op == change.OpCreate {
			if f.restored == nil {
				f.restored = map[string]int64{}
			}
			f.restored[c.Path] = t.Zxid
		}
	}
}

// candidates are the last deletion of the path itself, or else the last one below it; and the largest, if that is another.
// Those that have been undone do not count.
func (f *deletionFinder) candidates() []history.Deletion {
	all := slices.DeleteFunc(f.all.List(), func(d history.Deletion) bool { return f.restored[d.Path] > d.Zxid })
	if len(all) == 0 {
		return nil
	}
	first := all[max(0, slices.IndexFunc(all, func(d history.Deletion) bool { return d.Path == f.path }))]
	if largest := slices.MaxFunc(all, func(a, b history.Deletion) int { return a.Count - b.Count }); largest.Count > first.Count {
		return []history.Deletion{first, largest}
	}
	return []history.Deletion{first}
}

// hint is a deletion, and the command that reverses it.
type hint struct {
	Path        string     `json:"path"` // the top-most znode
	Count       int        `json:"count"`
	To          change.Hex `json:"to"`
	Session     change.Hex `json:"session,omitzero"`
	Command     string     `json:"command"`
	RaisesLevel bool       `json:"raisesLevel"`

	asked  string // the path whose deletion was listed
	timeMs int64
}

func (h hint) text() string {
	what := fmt.Sprintf("%s was deleted at %s", cliutil.Printable(h.asked), timeText(h.timeMs))
	switch {
	case h.asked != h.Path:
		what += fmt.Sprintf(", together with %s (%s)", cliutil.Printable(h.Path), count(h.Count, "znode"))
	case h.Count > 1:
		what += ", with " + count(h.Count-1, "descendant")
	}
	return what + ". To undo that (omit --apply to see the plan):"
}

// hintFor widens a deletion to the whole deleteall that it was part of, which the listing may not show.
func (v *View) hintFor(ctx context.Context, d history.Deletion, window change.Interval) (hint, error) {
	top, err := v.topOf(ctx, d)
	if err != nil {
		return hint{}, err
	}
	from := window.After
	if start := d.TimeMs - maxDeletionTime.Milliseconds(); d.UndoTo < from || start > window.FromMs {
		from, err = v.history.Resolve(ctx, change.Moment{Time: time.UnixMilli(start), IsTime: true})
	}
	if _, tooEarly := errors.AsType[*change.GapError](err); tooEarly {
		from = window.After
	} else if err != nil {
		return hint{}, err
	}
	var groups history.Deletions
	deletes := change.Filter{Path: top.Path, Scope: change.ScopeSubtree, Op: change.OpDelete}
	for page, err := range v.history.Pages(ctx, deletes, min(from, d.UndoTo), top.Zxid) {
		if err != nil {
			return hint{}, err
		}
		for _, t := range page.Transactions {
			groups.Add(t)
		}
	}
	whole := d
	for _, g := range groups.List() { // a pause may have split the deletion, so take the top-most part that has d
		if g.Author.Session == d.Author.Session && change.Within(d.Path, g.Path) && g.UndoTo <= d.UndoTo && g.Zxid >= d.Zxid {
			whole = g
			break
		}
	}
	return v.newHint(ctx, d, whole), nil
}

// topOf follows the ancestors of d for as long as the same session has deleted them next. It sets Path and Zxid.
func (v *View) topOf(ctx context.Context, d history.Deletion) (history.Deletion, error) {
	until := history.Latest
	if end := time.UnixMilli(d.TimeMs).Add(maxDeletionTime); time.Since(end) > maxDeletionTime {
		if zxid, err := v.history.Resolve(ctx, change.Moment{Time: end, IsTime: true}); err == nil { // else it only takes longer
			until = max(zxid, d.Zxid)
		}
	}
	for d.Path != v.whole(zk.Root) && zk.Parent(d.Path) != zk.Root {
		t, err := v.nextDelete(ctx, zk.Parent(d.Path), d.Zxid-1, until)
		if err != nil || t == nil || t.Author.Session != d.Author.Session || t.Cause != d.Cause {
			return d, err
		}
		d.Path, d.Zxid = zk.Parent(d.Path), t.Zxid
	}
	return d, nil
}

// nextDelete returns nil if there is none.
func (v *View) nextDelete(ctx context.Context, path string, after, until int64) (*change.Transaction, error) {
	for page, err := range v.history.Pages(ctx, change.Filter{Path: path, Op: change.OpDelete}, after, until) {
		if err != nil {
			return nil, err
		}
		if len(page.Transactions) > 0 {
			return &page.Transactions[0], nil
		}
	}
	return nil, nil
}

func (v *View) newHint(ctx context.Context, asked, whole history.Deletion) hint {
	state := reviveState(v.history.Status(ctx))
	u := Undo{Path: v.local(whole.Path), Session: whole.Author.Session, Plain: state == change.ReviveMigrating}
	return hint{
		Path: u.Path, Count: whole.Count, To: change.Hex(whole.UndoTo), Session: change.Hex(u.Session),
		Command: v.undoCommand(u, whole.UndoTo), RaisesLevel: state == change.ReviveNeedsLevel,
		asked: v.local(asked.Path), timeMs: asked.TimeMs,
	}
}

// reviveState is that of the first server that has answered; "" if none has.
func reviveState(all []history.ServerStatus) change.ReviveState {
	for _, s := range all {
		if s.Err == nil {
			return s.Status.Revive
		}
	}
	return ""
}
