package historyview

import (
	"cmp"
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
	Partial     bool       `json:"partial,omitempty"` // some deletes were withheld

	Earlier *earlier `json:"earlier,omitempty"`

	asked  string // the path whose deletion was listed
	timeMs int64
}

// earlier are deletes in the same subtree shortly before, by other sessions of the same user and address. An interrupted
// deleteall leaves those, and so do a queue's consumers. With SameSession they are the session's own, before its last write
// there.
type earlier struct {
	Count int        `json:"count"`
	To    change.Hex `json:"to"`

	SameSession bool `json:"sameSession,omitempty"`
}

// add counts the deletes of t if they are such, for a deletion by author.
func (e *earlier) add(t change.Transaction, author change.Author) {
	if t.Cause != change.CauseClient || t.Author.Address != author.Address || !slices.Equal(t.Author.Users, author.Users) {
		return
	}
	for _, c := range t.Changes {
		if c.Before.Kind == change.Ephemeral {
			continue
		}
		if e.Count++; e.Count == 1 {
			e.To = change.Hex(t.Zxid - 1)
		}
	}
}

func (e *earlier) text() string {
	if e.SameSession {
		return fmt.Sprintf("That leaves out %s that the session deleted before its last write there. To undo those and its\n"+
			"writes too, use --to %#x.", count(e.Count, "znode"), int64(e.To))
	}
	return fmt.Sprintf("That leaves out %s that other sessions from the same address deleted there shortly before. If those were\n"+
		"interrupted runs of the same deleteall, omit --session and use --to %#x.", count(e.Count, "znode"), int64(e.To))
}

func (h hint) text() string {
	what := fmt.Sprintf("%s was deleted at %s", cliutil.Printable(h.asked), timeText(h.timeMs))
	switch {
	case h.asked != h.Path:
		what += fmt.Sprintf(", together with %s (%s)", cliutil.Printable(h.Path), count(h.Count, "znode"))
	case h.Count > 1:
		what += ", with " + count(h.Count-1, "descendant")
	}
	if h.Partial {
		return what + ".\nOther deletes there are withheld by ACLs; authenticate, and look again. To undo those that you can see:"
	}
	return what + ".\nTo undo that (omit --apply to see the plan):"
}

// hintFor widens a deletion to the whole deleteall that it was part of, which the listing may not show.
func (v *View) hintFor(ctx context.Context, d history.Deletion, window change.Interval) (hint, error) {
	top, err := v.topOf(ctx, d)
	if err != nil {
		return hint{}, err
	}
	from := window.After
	if start := d.TimeMs - maxDeletionTime.Milliseconds(); start > window.FromMs {
		from, err = v.history.Resolve(ctx, change.Moment{Time: time.UnixMilli(start), IsTime: true})
	}
	if _, tooEarly := errors.AsType[*change.GapError](err); tooEarly {
		from = window.After
	} else if err != nil {
		return hint{}, err
	}
	others := new(earlier)
	whole, partial, err := v.regroup(ctx, d, top, min(from, d.UndoTo), others)
	if err != nil {
		return hint{}, err
	}
	if others.Count == 0 || whole.Path != top.Path || whole.Author.Session == 0 {
		others = nil
	} else {
		others.To = min(others.To, change.Hex(whole.UndoTo))
	}
	if whole.Written > whole.UndoTo && whole.Author.Session != 0 {
		last, err := v.sinceLastWrite(ctx, whole)
		if err != nil {
			return hint{}, err
		}
		if last.UndoTo > whole.UndoTo {
			others, whole = &earlier{Count: whole.Count - last.Count, To: change.Hex(whole.UndoTo), SameSession: true}, last
		}
	}
	state := reviveState(v.history.Status(ctx))
	u := Undo{Path: v.local(whole.Path), Session: whole.Author.Session, Plain: state == change.ReviveMigrating}
	return hint{
		Path: u.Path, Count: whole.Count, To: change.Hex(whole.UndoTo), Session: change.Hex(u.Session), Partial: partial, Earlier: others,
		Command: v.undoCommand(u, whole.UndoTo), RaisesLevel: state == change.ReviveNeedsLevel,
		asked: v.local(d.Path), timeMs: d.TimeMs,
	}, nil
}

// regroup returns the largest deletion below top that includes d. It has no session if an author in it is withheld, and is
// partial if whole deletes are. Deletes of other sessions go to others.
func (v *View) regroup(ctx context.Context, d, top history.Deletion, after int64, others *earlier) (whole history.Deletion, partial bool, err error) {
	var groups history.Deletions
	var lastAnonymous int64
	for page, err := range v.history.Pages(ctx, change.Filter{Path: top.Path, Scope: change.ScopeSubtree, Op: change.OpDelete}, after, top.Zxid) {
		if err != nil {
			return d, false, err
		}
		partial = partial || page.Withheld > 0
		for _, t := range page.Transactions {
			if t.Cause != d.Cause || !maybeSame(t.Author, d.Author) {
				others.add(t, d.Author)
				continue
			}
			if t.Author.Withheld {
				lastAnonymous = t.Zxid
			}
			t.Author = d.Author
			groups.Add(t)
		}
	}
	whole = d
	all := groups.List()
	if i := slices.IndexFunc(all, func(g history.Deletion) bool {
		return change.Within(d.Path, g.Path) && g.UndoTo <= d.UndoTo && g.Zxid >= d.Zxid
	}); i >= 0 {
		whole = all[i]
	}
	if lastAnonymous > whole.UndoTo {
		whole.Author = change.Author{Withheld: true}
	}
	return whole, partial, nil
}

// sinceLastWrite cuts a deletion down to what follows its session's last write in the subtree. An undo from further back
// would reverse that write too, and so lose what it had created. A multi that both writes and deletes is part of the deletion.
func (v *View) sinceLastWrite(ctx context.Context, d history.Deletion) (history.Deletion, error) {
	last := d
	last.Count = 0
	for page, err := range v.history.Pages(ctx, change.Filter{Path: d.Path, Scope: change.ScopeSubtree}, d.UndoTo, d.Zxid) {
		if err != nil {
			return d, err
		}
		for _, t := range page.Transactions {
			if t.Author.Session != d.Author.Session {
				continue
			}
			switch deletes, writes := countPersistent(t.Changes); {
			case writes == 0:
				last.Count += deletes
			case deletes == 0:
				last.UndoTo, last.Count = t.Zxid, 0
			default:
				last.UndoTo, last.Count = t.Zxid-1, deletes
			}
		}
	}
	return last, nil
}

// countPersistent counts the deletes and the other changes, except those of ephemeral nodes.
func countPersistent(changes []change.Change) (deletes, writes int) {
	for _, c := range changes {
		switch {
		case cmp.Or(c.Before, c.After).Kind == change.Ephemeral:
		case c.Op == change.OpDelete:
			deletes++
		default:
			writes++
		}
	}
	return deletes, writes
}

// maybeSame reports whether two authors are one session, as far as the reader can tell.
func maybeSame(a, b change.Author) bool { return a.Withheld || b.Withheld || a.Session == b.Session }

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
		if err != nil || t == nil || !maybeSame(t.Author, d.Author) || t.Cause != d.Cause {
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

// reviveState is that of the first server that has answered; "" if none has.
func reviveState(all []history.ServerStatus) change.ReviveState {
	for _, s := range all {
		if s.Err == nil {
			return s.Status.Revive
		}
	}
	return ""
}
