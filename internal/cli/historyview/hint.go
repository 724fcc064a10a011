package historyview

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/zk"
)

// deletionFinder picks the deletions in a listing that the user may want to undo.
type deletionFinder struct {
	path     string // that was asked for
	all      history.Deletions
	restored map[string]int64 // the last zxid at which an undo has created a path, or a descendant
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
			for path := c.Path; f.restored[path] != t.Zxid; path = zk.Parent(path) {
				if f.restored[path] = t.Zxid; path == zk.Root {
					break
				}
			}
		}
	}
}

// candidates are picked both from the deletions of which an undo has brought something back, and from the others.
func (f *deletionFinder) candidates() []history.Run {
	var undone, others []history.Run
	for _, r := range f.all.Runs() {
		if f.isUndone(r) {
			undone = append(undone, r)
		} else {
			others = append(others, r)
		}
	}
	if len(undone) > 0 && len(others) > 0 && undone[0].Zxid > others[0].Zxid { // the latest come first
		others, undone = undone, others
	}
	return append(f.pick(others), f.pick(undone)...)
}

func (f *deletionFinder) isUndone(r history.Run) bool { return f.restored[r.Path] > r.Zxid }

// pick returns the runs that may be mistakes, the likeliest first. all is newest first.
func (f *deletionFinder) pick(all []history.Run) (picked []history.Run) {
	add := func(limit int, matches func(history.Run) bool) {
		for _, r := range all {
			if limit > 0 && matches(r) {
				if limit--; !slices.ContainsFunc(picked, func(p history.Run) bool { return p.Zxid == r.Zxid }) {
					picked = append(picked, r)
				}
			}
		}
	}
	add(1, func(r history.Run) bool { return r.Path == f.path && !r.Survives })
	if len(picked) == 0 {
		add(1, func(r history.Run) bool { return r.Bulk })
		add(1, func(r history.Run) bool { return !r.Routine })
	}
	if len(all) > 0 && (len(picked) == 0 || !slices.ContainsFunc(picked, func(p history.Run) bool { return isNear(p, all[0]) })) {
		add(1, func(history.Run) bool { return true })
	}
	largest := 0
	for _, r := range all {
		if !r.Routine {
			largest = max(largest, r.Count)
		}
	}
	add(1, func(r history.Run) bool { return !r.Routine && r.Count == largest })
	add(maxHints, func(r history.Run) bool {
		return !r.Routine && r.Author.Session != 0 && r.Author.Session == picked[0].Author.Session || r.Bulk && isNear(r, picked[0])
	})
	if !slices.ContainsFunc(picked, func(r history.Run) bool { return r.Bulk || r.Path == f.path && !r.Survives }) {
		// A deleteall that was stopped before its first parent looks like any other client's deletes. The operator has to choose.
		all = slices.SortedStableFunc(slices.Values(all), func(a, b history.Run) int { return b.Count - a.Count })
		add(maxHints, func(r history.Run) bool { return isNear(r, picked[0]) })
		if !slices.ContainsFunc(picked, func(r history.Run) bool { return !r.Routine }) {
			slices.SortStableFunc(picked, func(a, b history.Run) int { return b.Count - a.Count })
		}
	}
	return picked
}

// isNear reports whether a ended after b began, or shortly before.
func isNear(a, b history.Run) bool { return a.TimeMs >= b.FromMs-deletionLookback.Milliseconds() }

// hint is a deletion, and the command that reverses it.
type hint struct {
	Path        string     `json:"path"` // the top-most znode, or the common ancestor of several
	Count       int        `json:"count"`
	To          change.Hex `json:"to"`
	Session     change.Hex `json:"session,omitzero"`
	Command     string     `json:"command"`
	RaisesLevel bool       `json:"raisesLevel"`
	Partial     bool       `json:"partial,omitempty"` // some deletes were withheld

	Unfinished bool `json:"unfinished,omitempty"` // an undo has restored part of it
	Truncated  bool `json:"truncated,omitempty"`  // it may have begun before the history that was searched

	Earlier []earlier `json:"earlier,omitempty"`

	run     history.Run
	asked   string // the path whose deletion was listed; "" for several
	timeMs  int64
	related []history.Run       // see group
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

func (h hint) text() string {
	what := fmt.Sprintf("%s was deleted at %s", cliutil.Printable(cmp.Or(h.asked, h.Path)), timeText(h.timeMs))
	switch {
	case h.run.Survives:
		what = fmt.Sprintf("%s below %s were deleted%s from %s to %s", count(h.Count, "znode"), cliutil.Printable(h.Path), h.author(), timeText(h.run.FromMs), timeText(h.run.TimeMs))
	case h.asked != h.Path && h.asked != "":
		what += fmt.Sprintf(", together with %s (%s)", cliutil.Printable(h.Path), count(h.Count, "znode"))
	case h.Count > 1:
		what += ", with " + count(h.Count-1, "descendant")
	}
	if h.run.Routine && h.Count > 1 {
		what += ", one by one, as a queue's consumer does"
	}
	switch {
	case h.Partial:
		return what + ".\nOther deletes there are withheld by ACLs; authenticate, and look again. To undo those that you can see:"
	case h.Unfinished:
		return what + ".\nAn undo has restored only part of that. To finish it (omit --apply to see the plan):"
	}
	return what + ".\nTo undo that (omit --apply to see the plan):"
}

func (h hint) author() string {
	a := h.run.Author
	switch {
	case len(a.Users) > 0:
		return " by " + cliutil.Printable(strings.Join(a.Users, ","))
	case a.Address != "":
		return " by a client at " + cliutil.Printable(a.Address)
	}
	return ""
}

// covers reports whether h's command also reverses the deletion of o.
func (h hint) covers(o hint) bool {
	return h.Session == o.Session && change.Within(o.options.Path, h.options.Path) && h.To <= o.To && h.through >= o.through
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
func (v *View) hintFor(ctx context.Context, d history.Run, window change.Interval) (hint, error) {
	g, err := v.search(window).find(ctx, d)
	if err != nil {
		return hint{}, err
	}
	return v.hintOf(ctx, d, g), nil
}

func (v *View) search(window change.Interval) deletionSearch {
	return deletionSearch{v.history, v.whole(zk.Root), window}
}

// hintOf describes g, which was found from d.
func (v *View) hintOf(ctx context.Context, d history.Run, g group) hint {
	asked := ""
	if !d.Survives {
		asked = v.local(d.Path)
	}
	state := reviveState(v.history.Status(ctx))
	u := Undo{Path: v.local(g.Path), Session: g.Author.Session, Plain: state == change.ReviveMigrating, Apply: true}
	return hint{
		Path: u.Path, Count: g.Count, To: change.Hex(g.UndoTo), Session: change.Hex(u.Session),
		Partial: g.partial, Truncated: g.truncated, Earlier: g.earlier,
		Command: v.undoCommand(u, g.UndoTo), RaisesLevel: state == change.ReviveNeedsLevel,
		run: g.Run, related: g.related, asked: asked, timeMs: d.TimeMs, through: g.Zxid,
		options: history.UndoOptions{Path: g.Path, To: change.Moment{Zxid: g.UndoTo}, Session: u.Session, Plain: u.Plain},
	}
}

// hints are the commands for the candidates, and for the deletions that are related to those.
func (l *listing) hints(ctx context.Context, window change.Interval) (hints []hint) {
	candidates := l.deletions.candidates()
	listed := len(candidates)
	for i := 0; i < min(len(candidates), maxSearches); i++ {
		d, find := candidates[i], l.search(window).find
		if i >= listed {
			find = l.search(window).complete
		}
		g, err := find(ctx, d)
		if err != nil {
			l.note("The command that restores %s could not be worked out: %v", l.local(d.Path), err)
			continue
		}
		h, needed := l.hintOf(ctx, d, g), true
		if slices.ContainsFunc(hints, func(o hint) bool { return o.covers(h) }) {
			continue
		}
		if undone := l.deletions.isUndone(d); undone || i >= listed { // the listing may not show its undo
			if needed, err = l.isUnfinished(ctx, h, undone); err != nil {
				l.note("The command that restores %s could not be worked out: %v", l.local(d.Path), err)
			}
			h.Unfinished = undone
		}
		if needed {
			hints, candidates = append(hints, h), append(candidates, h.related...)
		}
	}
	shown := hints[:min(len(hints), maxHints)]
	if len(hints) > maxHints || len(candidates) > maxSearches || l.deletions.leavesOut(candidates, shown) {
		l.note("There are more deletions than commands below; narrow the path or --since, or look again after the undo.")
	}
	return shown
}

// leavesOut reports whether a deletion around the first hint's was not considered, and is not a consumer's.
func (f *deletionFinder) leavesOut(considered []history.Run, hints []hint) bool {
	return len(hints) > 0 && slices.ContainsFunc(f.all.Runs(), func(r history.Run) bool {
		seen := slices.ContainsFunc(considered, func(o history.Run) bool { return o.Zxid == r.Zxid })
		return !seen && !r.Routine && !f.isUndone(r) && isNear(r, hints[0].run) && !slices.ContainsFunc(hints, func(h hint) bool {
			return h.run.Author.Session == r.Author.Session && change.Within(r.Path, h.run.Path) && int64(h.To) <= r.UndoTo
		})
	})
}

// isUnfinished reports whether a znode of the deletion is still missing, or has the interim ACL of an undo. One that can't be
// put back in place counts only until the deletion has been undone, since that undo has named it.
func (v *View) isUnfinished(ctx context.Context, h hint, undone bool) (bool, error) {
	plan, err := v.history.PlanUndo(ctx, h.options)
	if err != nil {
		return false, err
	}
	if !undone && slices.ContainsFunc(plan.Skipped, isDisplaced) {
		return true, nil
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
