package historyview

import (
	"context"
	"fmt"
	"io"
	"slices"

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

// candidates are picked both from the deletions whose top-most znode an undo has brought back, and from the others.
func (f *deletionFinder) candidates() []history.Deletion {
	all := f.all.List()
	undone := slices.DeleteFunc(slices.Clone(all), func(d history.Deletion) bool { return !f.isUndone(d) })
	return append(f.pick(slices.DeleteFunc(all, f.isUndone)), f.pick(undone)...)
}

func (f *deletionFinder) isUndone(d history.Deletion) bool { return f.restored[d.Path] > d.Zxid }

// pick returns the last deletion of the path itself, or else the last one below it; and the largest, if that is another.
func (f *deletionFinder) pick(all []history.Deletion) []history.Deletion {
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

	Unfinished bool `json:"unfinished,omitempty"` // an undo has restored part of it
	Truncated  bool `json:"truncated,omitempty"`  // it may have begun before the history that was searched

	Earlier []earlier `json:"earlier,omitempty"`

	asked   string // the path whose deletion was listed
	timeMs  int64
	options history.UndoOptions // of Command
	through int64               // the zxid of the last delete
}

// earlier are deletes in the same subtree shortly before, which the command leaves out. They are the session's own, or those
// of other sessions of the same user and address. An interrupted deleteall leaves the latter, and so do a queue's consumers.
type earlier struct {
	Count int        `json:"count"`
	To    change.Hex `json:"to"`

	SameSession bool `json:"sameSession,omitempty"` // as far as the reader can tell
}

func (e *earlier) add(t change.Transaction) {
	deletes, _ := countPersistent(t.Changes)
	if e.Count == 0 {
		e.To = change.Hex(t.Zxid - 1)
	}
	e.Count += deletes
}

func (h hint) text() string {
	what := fmt.Sprintf("%s was deleted at %s", cliutil.Printable(h.asked), timeText(h.timeMs))
	switch {
	case h.asked != h.Path:
		what += fmt.Sprintf(", together with %s (%s)", cliutil.Printable(h.Path), count(h.Count, "znode"))
	case h.Count > 1:
		what += ", with " + count(h.Count-1, "descendant")
	}
	switch {
	case h.Partial:
		return what + ".\nOther deletes there are withheld by ACLs; authenticate, and look again. To undo those that you can see:"
	case h.Unfinished:
		return what + ".\nAn undo has restored only part of that. To finish it (omit --apply to see the plan):"
	}
	return what + ".\nTo undo that (omit --apply to see the plan):"
}

// writeCaveats says what the command leaves out, or may.
func (h hint) writeCaveats(w io.Writer) {
	for _, e := range h.Earlier {
		format := "That leaves out %s that other sessions from the same address deleted there shortly before. If those were\n" +
			"interrupted runs of the same deleteall, omit --session and use --to %#x.\n"
		if e.SameSession && h.Session == 0 {
			format = "That leaves out %s deleted there earlier. To go back before that too, use --to %#x.\n"
		} else if e.SameSession {
			format = "That leaves out %s that the session deleted there before a write or a pause. They may be part of the same\n" +
				"operation. To undo those too, and the session's writes there since, use --to %#x.\n"
		}
		fmt.Fprintf(w, format, count(e.Count, "znode"), int64(e.To))
	}
	if h.Truncated {
		fmt.Fprintln(w, "Warning: the deletion may have begun before the history that was searched, and then needs an earlier --to.\n"+
			"history -R searches all that the servers have; undo --archive reaches further back.")
	}
}

// hintFor widens a deletion to the whole deleteall that it was part of, which the listing may not show.
func (v *View) hintFor(ctx context.Context, d history.Deletion, window change.Interval) (hint, error) {
	g, err := deletionSearch{v.history, v.whole(zk.Root), window}.find(ctx, d)
	if err != nil {
		return hint{}, err
	}
	state := reviveState(v.history.Status(ctx))
	u := Undo{Path: v.local(g.Path), Session: g.Author.Session, Plain: state == change.ReviveMigrating, Apply: true}
	return hint{
		Path: u.Path, Count: g.Count, To: change.Hex(g.UndoTo), Session: change.Hex(u.Session),
		Partial: g.partial, Truncated: g.truncated, Earlier: g.earlier,
		Command: v.undoCommand(u, g.UndoTo), RaisesLevel: state == change.ReviveNeedsLevel,
		asked: v.local(d.Path), timeMs: d.TimeMs, through: g.Zxid,
		options: history.UndoOptions{Path: g.Path, To: change.Moment{Zxid: g.UndoTo}, Session: u.Session, Plain: u.Plain},
	}, nil
}

// isUnfinished reports whether a znode of the deletion is still missing, or has the interim ACL of an undo.
func (v *View) isUnfinished(ctx context.Context, h hint) (bool, error) {
	plan, err := v.history.PlanUndo(ctx, h.options)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(plan.Steps, func(s history.Step) bool {
		return s.Action != change.ActionSetSequence && s.Target.Stat.Czxid <= h.through
	}), nil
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
