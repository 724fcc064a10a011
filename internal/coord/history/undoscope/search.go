package undoscope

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

// Search finds the extent of a deletion.
type Search struct {
	Source history.Source
	Root   string // the chroot, or "/"
	Window change.Interval
}

// Group is a deletion as a search of its whole subtree has found it. It has no session if an author in it is withheld.
type Group struct {
	history.Run
	after     int64 // where the search began
	Partial   bool  // whole deletes are withheld
	Truncated bool  // it begins right after the search did
	Earlier   []Earlier
	// Related are deletions that may be part of the same mistake, and need commands of their own: the session's before a
	// write or a pause, or in other subtrees, and interrupted runs from the same address.
	Related []history.Run
}

// Earlier are deletes in the same subtree shortly before, which the command leaves out. They are the session's own, or
// those of other sessions of the same user and address. An interrupted deleteall leaves the latter, and so do a queue's
// consumers.
type Earlier struct {
	Count int        `json:"count"`
	To    change.Hex `json:"to"`

	SameSession bool `json:"sameSession,omitempty"` // as far as the reader can tell
}

// Find widens a deletion to the whole deleteall that it was part of.
func (s Search) Find(ctx context.Context, d history.Run) (Group, error) {
	g, err := s.widen(ctx, d)
	if err != nil {
		return g, err
	}
	return s.finish(ctx, g)
}

// Complete is Find for a related deletion, whose extent is known.
func (s Search) Complete(ctx context.Context, d history.Run) (Group, error) {
	after, _, err := s.lookBack(ctx, d.FromMs-deletionLookback.Milliseconds())
	if err != nil {
		return Group{}, err
	}
	return s.finish(ctx, Group{Run: d, after: min(after, d.UndoTo)})
}

// finish cuts g down to what one command restores, and notes the rest.
func (s Search) finish(ctx context.Context, g Group) (Group, error) {
	if g.Written > g.UndoTo && g.Author.Session != 0 {
		last, err := s.sinceLastWrite(ctx, g.Deletion)
		if err != nil {
			return g, err
		}
		g.Deletion, g.Truncated = last, g.Truncated && last.UndoTo == g.UndoTo
	}
	err := s.noteLeftOut(ctx, &g)
	if _, isGap := errors.AsType[*change.GapError](err); isGap { // another subtree's changes have been evicted
		s.Root = g.Path
		err = s.noteLeftOut(ctx, &g)
	}
	return g, err
}

// lookBack returns the zxid at a time, or the start of the history if that is later.
func (s Search) lookBack(ctx context.Context, timeMs int64) (after, fromMs int64, err error) {
	if timeMs <= s.Window.FromMs {
		return s.Window.After, s.Window.FromMs, nil
	}
	zxid, err := s.Source.Resolve(ctx, change.Moment{Time: time.UnixMilli(timeMs), IsTime: true})
	if clock, ok := errors.AsType[*change.ClockError](err); ok {
		return max(s.Window.After, clock.After), timeMs, nil
	}
	if _, tooEarly := errors.AsType[*change.GapError](err); tooEarly {
		return s.Window.After, s.Window.FromMs, nil
	}
	return zxid, timeMs, err
}

// widen finds the largest deletion that includes d. It goes further back for as long as that may have begun earlier, unless
// the znodes were still being written: a queue's consumer never pauses either.
func (s Search) widen(ctx context.Context, d history.Run) (Group, error) {
	top, err := s.topOf(ctx, d.Deletion)
	if err != nil {
		return Group{}, err
	}
	for span := deletionLookback; ; span *= 4 {
		after, fromMs, err := s.lookBack(ctx, d.FromMs-span.Milliseconds())
		if err != nil {
			return Group{}, err
		}
		g, err := s.regroup(ctx, d, top, min(after, d.UndoTo))
		exhausted := after <= s.Window.After
		g.Truncated = g.ReachesBackTo(fromMs) && !(exhausted && (s.Window.Reset || s.Window.FromMs == 0))
		if err != nil || !g.Truncated || exhausted || g.Written > g.UndoTo {
			return g, err
		}
	}
}

// DeletesIn selects the deletes in a subtree.
func DeletesIn(path string) change.Filter {
	return change.Filter{Path: path, Scope: change.ScopeSubtree, Op: change.OpDelete}
}

// regroup returns the largest deletion below top that includes d.
func (s Search) regroup(ctx context.Context, d history.Run, top history.Deletion, after int64) (Group, error) {
	whole := Group{Run: d, after: after}
	var groups history.Deletions
	var lastAnonymous int64
	for page, err := range s.Source.Pages(ctx, DeletesIn(top.Path), after, top.Zxid) {
		if err != nil {
			return whole, err
		}
		whole.Partial = whole.Partial || page.Withheld > 0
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
	all := groups.Runs()
	if i := slices.IndexFunc(all, func(g history.Run) bool {
		return change.Within(d.Path, g.Path) && g.UndoTo <= d.UndoTo && g.Zxid >= d.Zxid
	}); i >= 0 {
		whole.Run = all[i]
	}
	if lastAnonymous > whole.UndoTo {
		whole.Author = change.Author{Withheld: true}
	}
	return whole, nil
}

// lastUndo is the zxid at which an undo last recreated a znode in the searched history before g; g.after if none has.
func (s Search) lastUndo(ctx context.Context, g Group) (int64, error) {
	last := g.after
	creates := change.Filter{Path: g.Path, Scope: change.ScopeSubtree, Op: change.OpCreate}
	for page, err := range s.Source.Pages(ctx, creates, g.after, g.UndoTo) {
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

// noteLeftOut looks for the deletes around g that an undo of it does not reverse. Those before another undo belong to an earlier
// incident.
func (s Search) noteLeftOut(ctx context.Context, g *Group) error {
	after, err := s.lastUndo(ctx, *g)
	if err != nil {
		return err
	}
	var before, outside, others history.Deletions
	latest := g.Deletion // the session's last delete that follows without a pause
scan:
	for page, err := range s.Source.Pages(ctx, DeletesIn(s.Root), after, history.Latest) {
		if err != nil {
			return err
		}
		for _, t := range page.Transactions {
			if !(history.Deletion{FromMs: t.TimeMs}).ReachesBackTo(latest.TimeMs) && t.Zxid > g.Zxid {
				break scan
			}
			inside, elsewhere := split(t, g.Path)
			if t.Cause == g.Cause && t.Author.Session == g.Author.Session && t.Author.Session != 0 {
				outside.Add(elsewhere)
				latest.TimeMs = max(latest.TimeMs, t.TimeMs)
			}
			switch same := maybeSame(t.Author, g.Author); {
			case same && t.Cause == g.Cause && t.Zxid <= g.UndoTo:
				inside.Author = g.Author
				before.Add(inside)
			case !same && t.Cause == change.CauseClient && t.Zxid <= g.Zxid && t.Author.Address == g.Author.Address && slices.Equal(t.Author.Users, g.Author.Users):
				others.Add(inside)
			}
		}
	}
	g.relate(before.Runs(), Earlier{SameSession: true}, func(r history.Run) bool { return !r.Routine && g.Author.Session != 0 })
	g.relate(others.Runs(), Earlier{To: change.Hex(g.UndoTo)}, func(r history.Run) bool { return !r.Routine })
	for _, r := range outside.Runs() {
		if !r.Routine && g.ReachesBackTo(r.TimeMs) {
			g.Related = append(g.Related, r)
		}
	}
	return nil
}

// relate adds the runs that deserve a command to g.Related, and sums up the rest in e.
func (g *Group) relate(runs []history.Run, e Earlier, deserves func(history.Run) bool) {
	for _, r := range runs {
		if deserves(r) {
			g.Related = append(g.Related, r)
		} else if e.Count += r.Count; e.To == 0 || change.Hex(r.UndoTo) < e.To {
			e.To = change.Hex(r.UndoTo)
		}
	}
	if e.Count > 0 {
		g.Earlier = append(g.Earlier, e)
	}
}

// split returns a transaction's changes within a subtree, and the others.
func split(t change.Transaction, top string) (inside, outside change.Transaction) {
	inside, outside = t, t
	inside.Changes, outside.Changes = nil, nil
	for _, c := range t.Changes {
		if change.Within(c.Path, top) {
			inside.Changes = append(inside.Changes, c)
		} else {
			outside.Changes = append(outside.Changes, c)
		}
	}
	return inside, outside
}

// sinceLastWrite cuts a deletion down to what follows its session's last write in the subtree. An undo from further back
// would reverse that write too, and so lose what it had created. A multi that both writes and deletes is part of the deletion.
func (s Search) sinceLastWrite(ctx context.Context, d history.Deletion) (history.Deletion, error) {
	last := d
	last.Count = 0
	for page, err := range s.Source.Pages(ctx, change.Filter{Path: d.Path, Scope: change.ScopeSubtree}, d.UndoTo, d.Zxid) {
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
func (s Search) topOf(ctx context.Context, d history.Deletion) (history.Deletion, error) {
	for d.Path != s.Root && zk.Parent(d.Path) != zk.Root {
		t, err := s.nextDelete(ctx, zk.Parent(d.Path), d.Zxid-1)
		if err != nil || t == nil || !maybeSame(t.Author, d.Author) || t.Cause != d.Cause {
			return d, err
		}
		d.Path, d.Zxid = zk.Parent(d.Path), t.Zxid
	}
	return d, nil
}

// nextDelete returns nil if there is none.
func (s Search) nextDelete(ctx context.Context, path string, after int64) (*change.Transaction, error) {
	for page, err := range s.Source.Pages(ctx, change.Filter{Path: path, Op: change.OpDelete}, after, history.Latest) {
		if err != nil {
			return nil, err
		}
		if len(page.Transactions) > 0 {
			return &page.Transactions[0], nil
		}
	}
	return nil, nil
}
