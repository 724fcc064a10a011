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
	"gopherwood/internal/coord/history/undoscope"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
	"gopherwood/zk"
)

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

	Earlier []undoscope.Earlier `json:"earlier,omitempty"`

	run     history.Run
	asked   string // the path whose deletion was listed; "" for several
	timeMs  int64
	related []history.Run       // see undoscope.Group
	options history.UndoOptions // of Command
	through int64               // the zxid of the last delete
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

func (v *View) search(window change.Interval) undoscope.Search {
	return undoscope.Search{Source: v.history, Root: v.whole(zk.Root), Window: window}
}

// hintOf describes g, which was found from d.
func (v *View) hintOf(ctx context.Context, d history.Run, g undoscope.Group) hint {
	asked := ""
	if !d.Survives {
		asked = v.local(d.Path)
	}
	state := reviveState(v.history.Status(ctx))
	u := Undo{Path: v.local(g.Path), Session: g.Author.Session, Plain: state == change.ReviveMigrating, Apply: true}
	return hint{
		Path: u.Path, Count: g.Count, To: change.Hex(g.UndoTo), Session: change.Hex(u.Session),
		Partial: g.Partial, Truncated: g.Truncated, Earlier: g.Earlier,
		Command: v.undoCommand(u, g.UndoTo), RaisesLevel: state == change.ReviveNeedsLevel,
		run: g.Run, related: g.Related, asked: asked, timeMs: d.TimeMs, through: g.Zxid,
		options: history.UndoOptions{Path: g.Path, To: change.Moment{Zxid: g.UndoTo}, Session: u.Session, Plain: u.Plain},
	}
}

// hints are the commands for the candidates, and for the deletions that are related to those.
func (l *listing) hints(ctx context.Context, window change.Interval) (hints []hint) {
	candidates := l.deletions.Candidates()
	listed := len(candidates)
	for i := 0; i < min(len(candidates), maxSearches); i++ {
		d, find := candidates[i], l.search(window).Find
		if i >= listed {
			find = l.search(window).Complete
		}
		g, err := find(ctx, d)
		if err != nil {
			l.note("The command that restores %s could not be worked out: %v", l.local(d.Path), err)
			continue
		}
		h, needed := l.hintOf(ctx, d, g), true
		if slices.ContainsFunc(hints, func(o hint) bool { return undoscope.Covers(o.run, h.run) }) {
			continue
		}
		if undone := l.deletions.IsUndone(d); undone || i >= listed { // the listing may not show its undo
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
	runs := lists.Map(shown, func(h hint) history.Run { return h.run })
	if len(hints) > maxHints || len(candidates) > maxSearches || l.deletions.LeavesOut(candidates, runs) {
		l.note("There are more deletions than commands below; narrow the path or --since, or look again after the undo.")
	}
	return shown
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
