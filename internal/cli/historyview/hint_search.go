package historyview

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/zk"
)

// deletionSearch finds the extent of a deletion.
type deletionSearch struct {
	source history.Source
	root   string // the chroot, or "/"
	window change.Interval
}

// group is a deletion as a search of its whole subtree has found it. It has no session if an author in it is withheld.
type group struct {
	history.Deletion
	after     int64 // where the search began
	partial   bool  // whole deletes are withheld
	truncated bool  // it begins right after the search did
	earlier   []earlier
}

// find widens a deletion to the whole deleteall that it was part of.
func (s deletionSearch) find(ctx context.Context, d history.Deletion) (group, error) {
	g, err := s.widen(ctx, d)
	if err != nil {
		return g, err
	}
	if g.Written > g.UndoTo && g.Author.Session != 0 {
		last, err := s.sinceLastWrite(ctx, g.Deletion)
		if err != nil {
			return g, err
		}
		g.Deletion, g.truncated = last, g.truncated && last.UndoTo == g.UndoTo
	}
	g.earlier, err = s.leftOut(ctx, g)
	return g, err
}

// widen finds the largest deletion that includes d. It goes further back for as long as that may have begun earlier, unless
// the znodes were still being written: a queue's consumer never pauses either.
func (s deletionSearch) widen(ctx context.Context, d history.Deletion) (group, error) {
	top, err := s.topOf(ctx, d)
	if err != nil {
		return group{}, err
	}
	for span := deletionLookback; ; span *= 4 {
		after, fromMs := s.window.After, s.window.FromMs
		if start := d.FromMs - span.Milliseconds(); start > s.window.FromMs {
			zxid, err := s.source.Resolve(ctx, change.Moment{Time: time.UnixMilli(start), IsTime: true})
			if err == nil {
				after, fromMs = zxid, start
			} else if clock, ok := errors.AsType[*change.ClockError](err); ok {
				after, fromMs = max(after, clock.After), start
			} else if _, tooEarly := errors.AsType[*change.GapError](err); !tooEarly {
				return group{}, err
			}
		}
		g, err := s.regroup(ctx, d, top, min(after, d.UndoTo))
		exhausted := after <= s.window.After
		g.truncated = g.ReachesBackTo(fromMs) && !(exhausted && (s.window.Reset || s.window.FromMs == 0))
		if err != nil || !g.truncated || exhausted || g.Written > g.UndoTo {
			return g, err
		}
	}
}

func deletesIn(path string) change.Filter {
	return change.Filter{Path: path, Scope: change.ScopeSubtree, Op: change.OpDelete}
}

// regroup returns the largest deletion below top that includes d.
func (s deletionSearch) regroup(ctx context.Context, d, top history.Deletion, after int64) (group, error) {
	whole := group{Deletion: d, after: after}
	var groups history.Deletions
	var lastAnonymous int64
	for page, err := range s.source.Pages(ctx, deletesIn(top.Path), after, top.Zxid) {
		if err != nil {
			return whole, err
		}
		whole.partial = whole.partial || page.Withheld > 0
		for _, t := range page.Transactions {
			if t.Cause != d.Cause || !maybeSame(t.Author, d.Author) {
				continue
			}
			if t.Author.Withheld {
				lastAnonymous = t.Zxid
			}
			t.Author = d.Author
			groups.Add(t)
		}
	}
	all := groups.List()
	if i := slices.IndexFunc(all, func(g history.Deletion) bool {
		return change.Within(d.Path, g.Path) && g.UndoTo <= d.UndoTo && g.Zxid >= d.Zxid
	}); i >= 0 {
		whole.Deletion = all[i]
	}
	if lastAnonymous > whole.UndoTo {
		whole.Author = change.Author{Withheld: true}
	}
	return whole, nil
}

// lastUndo is the zxid at which an undo last recreated a znode in the searched history before g; g.after if none has.
func (s deletionSearch) lastUndo(ctx context.Context, g group) (int64, error) {
	last := g.after
	creates := change.Filter{Path: g.Path, Scope: change.ScopeSubtree, Op: change.OpCreate}
	for page, err := range s.source.Pages(ctx, creates, g.after, g.UndoTo) {
		if err != nil {
			return 0, err
		}
		for _, t := range page.Transactions {
			if t.Cause == change.CauseUndo {
				last = t.Zxid
			}
		}
	}
	return last, nil
}

// leftOut counts the deletes in the searched history that an undo of g does not reverse. Those before another undo belong
// to an earlier incident.
func (s deletionSearch) leftOut(ctx context.Context, g group) ([]earlier, error) {
	after, err := s.lastUndo(ctx, g)
	if err != nil {
		return nil, err
	}
	own, others := earlier{SameSession: true}, earlier{}
	for page, err := range s.source.Pages(ctx, deletesIn(g.Path), after, g.Zxid) {
		if err != nil {
			return nil, err
		}
		for _, t := range page.Transactions {
			switch same := maybeSame(t.Author, g.Author); {
			case same && t.Cause == g.Cause && t.Zxid <= g.UndoTo:
				own.add(t)
			case !same && t.Cause == change.CauseClient && t.Author.Address == g.Author.Address && slices.Equal(t.Author.Users, g.Author.Users):
				others.add(t)
			}
		}
	}
	others.To = min(others.To, change.Hex(g.UndoTo))
	return slices.DeleteFunc([]earlier{own, others}, func(e earlier) bool { return e.Count == 0 }), nil
}

// sinceLastWrite cuts a deletion down to what follows its session's last write in the subtree. An undo from further back
// would reverse that write too, and so lose what it had created. A multi that both writes and deletes is part of the deletion.
func (s deletionSearch) sinceLastWrite(ctx context.Context, d history.Deletion) (history.Deletion, error) {
	last := d
	last.Count = 0
	for page, err := range s.source.Pages(ctx, change.Filter{Path: d.Path, Scope: change.ScopeSubtree}, d.UndoTo, d.Zxid) {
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
func (s deletionSearch) topOf(ctx context.Context, d history.Deletion) (history.Deletion, error) {
	for d.Path != s.root && zk.Parent(d.Path) != zk.Root {
		t, err := s.nextDelete(ctx, zk.Parent(d.Path), d.Zxid-1)
		if err != nil || t == nil || !maybeSame(t.Author, d.Author) || t.Cause != d.Cause {
			return d, err
		}
		d.Path, d.Zxid = zk.Parent(d.Path), t.Zxid
	}
	return d, nil
}

// nextDelete returns nil if there is none.
func (s deletionSearch) nextDelete(ctx context.Context, path string, after int64) (*change.Transaction, error) {
	for page, err := range s.source.Pages(ctx, change.Filter{Path: path, Op: change.OpDelete}, after, history.Latest) {
		if err != nil {
			return nil, err
		}
		if len(page.Transactions) > 0 {
			return &page.Transactions[0], nil
		}
	}
	return nil, nil
}
