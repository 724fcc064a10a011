package historyview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/history/undoscope"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

// Undo is what the command undo was told.
type Undo struct {
	history.UndoOptions        // with the user's paths
	Archive             string // the directory of Config.History.Archive, for suggested commands
	Apply               bool
	WidenAccess         bool // see history.ApplyOptions

	Import *history.Subtree // replaces To; nil: this is no import
	Source []string         // the flags that name it, beginning with --from
}

// levelWarning is shown wherever the next undo would raise the feature level.
const levelWarning = "Warning: the first undo raises the ensemble's feature level, after which no server can be downgraded to a version\n" +
	"without undo. --plain avoids that, but does not restore sequence counters and versions."

// undoCommand is the command line for u. It names a zxid, since "10m" means something else each time.
func (v *View) undoCommand(u Undo, to int64) string {
	args := []string{"undo", u.Path, "--to", cliutil.Hex(to)}
	if u.Import != nil {
		args = append([]string{"subtree", "import", u.Path}, u.Source...)
	}
	add := func(given bool, words ...string) {
		if given {
			args = append(args, words...)
		}
	}
	add(u.Through != 0, "--through", cliutil.Hex(u.Through))
	add(u.Session != 0, "--session", cliutil.Hex(u.Session))
	add(u.Overwrite, "--overwrite")
	add(u.Plain, "--plain")
	add(u.Into != "", "--into", u.Into)
	add(u.Archive != "", "--archive", u.Archive)
	add(u.WidenAccess, "--widen-access")
	add(u.Apply, "--apply")
	return v.command(args...)
}

// Undo prints the plan, and applies it if u says so. It then fails unless everything was restored.
func (v *View) Undo(ctx context.Context, u Undo) error {
	o := u.UndoOptions
	o.Path = v.whole(u.Path)
	if u.Into != "" {
		o.Into = v.whole(u.Into)
	}
	r := &undoReport{View: v, undo: u}
	err := r.makePlan(ctx, o)
	if err != nil {
		return err
	}
	if !v.cfg.JSON {
		if err := v.emit(nil, r.writePlan); err != nil {
			return err
		}
	}
	if r.isDenied() {
		err = fmt.Errorf("nothing can be restored with your permissions: %w", history.ErrWithheld)
	} else if u.Apply {
		err = r.apply(ctx)
	}
	var report any
	if v.cfg.JSON { // it lists every step, which the text does not
		report = r.json()
	}
	return errors.Join(err, v.emit(report, r.writeResult))
}

func (r *undoReport) makePlan(ctx context.Context, o history.UndoOptions) (err error) {
	if u := r.undo; u.Import != nil {
		r.point = u.Source[1]
		r.plan, err = r.history.PlanImport(ctx, r.conn, u.Import, o)
		return err
	}
	if r.plan, err = r.history.PlanUndo(ctx, o); err != nil {
		return err
	}
	if err := r.checkTime(ctx, r.undo, r.plan); err != nil {
		return err
	}
	r.point = r.describePoint(ctx, r.plan.To, r.undo.To)
	return r.checkSelection(ctx, r.undo, r.plan)
}

// checkTime refuses a time between a deletion and an undo of it. That is what "10m" turns into when an interrupted undo is
// repeated later: the plan would leave out what is still missing, and with --overwrite delete what is back.
func (v *View) checkTime(ctx context.Context, u Undo, plan *history.Plan) error {
	if len(plan.Revived) == 0 {
		return nil
	}
	window, err := v.history.WindowOf(ctx, undoscope.DeletesIn(plan.Options.Path))
	if err != nil {
		return err
	}
	d, err := v.revivedDeletion(ctx, plan, min(window.After, plan.To))
	if err != nil || d == nil && (u.Plain || u.Session != 0) {
		return err
	}
	fmt.Fprintln(v.cfg.Err, "To finish an interrupted undo, use the command that it printed.")
	if d != nil {
		// The deletion may be part of a whole deleteall.
		g, err := v.search(window).Find(ctx, history.Run{Deletion: *d})
		if err != nil {
			return err
		}
		u.Apply = false // the earlier undo may have had another point
		fmt.Fprintln(v.cfg.Err, "Or plan again from the start of the deletion:")
		v.suggest(v.cfg.Err, v.undoCommand(u, g.UndoTo))
	}
	return &cliutil.CodeError{Code: cliutil.ExitRefused, Err: fmt.Errorf(
		"%s is after a deletion that has been undone, perhaps in part; nothing was changed. If you mean that point, use --to %#x",
		pointText(plan.To, u.To), plan.To)}
}

// revivedDeletion is the earliest of the deletes that removed plan.Revived; nil if the history after a zxid has none.
func (v *View) revivedDeletion(ctx context.Context, plan *history.Plan, after int64) (*history.Deletion, error) {
	last := make(map[string]*history.Deletion)
	for _, path := range plan.Revived {
		last[path] = nil
	}
	for page, err := range v.history.Pages(ctx, undoscope.DeletesIn(plan.Options.Path), after, plan.To) {
		if err != nil {
			return nil, err
		}
		for _, t := range page.Transactions {
			for _, c := range t.Changes {
				if _, revived := last[c.Path]; revived && (plan.Options.Session == 0 || plan.Options.Session == t.Author.Session) {
					last[c.Path] = &history.Deletion{
						Path: c.Path, Count: 1, Cause: t.Cause, Author: t.Author, Zxid: t.Zxid, TimeMs: t.TimeMs, FromMs: t.TimeMs, UndoTo: t.Zxid - 1,
					}
				}
			}
		}
	}
	var first *history.Deletion
	for _, d := range last {
		if d != nil && (first == nil || d.Zxid < first.Zxid) {
			first = d
		}
	}
	return first, nil
}

// checkSelection fails for a path or a session that selects nothing and is probably mistyped.
func (v *View) checkSelection(ctx context.Context, u Undo, plan *history.Plan) error {
	if plan.Selected > 0 || plan.Withheld > 0 || len(plan.Skipped) > 0 {
		return nil
	}
	since := pointText(plan.To, u.To)
	if u.Session != 0 {
		return fmt.Errorf("session %s changed nothing in %q after %s; gopherwood history -R shows who did", cliutil.Hex(u.Session), u.Path, since)
	}
	if v.conn == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, v.cfg.Lookup.Timeout)
	defer cancel()
	if _, exists, err := v.conn.Exists(ctx, v.whole(u.Path)); err == nil && !exists {
		return fmt.Errorf("%w, and has not since %s; check the path, or choose an earlier point", &client.Error{Op: "undo", Path: u.Path, Cause: zk.ErrNoNode}, since)
	}
	return nil
}

// undoReport is a plan and what became of it.
type undoReport struct {
	*View
	undo   Undo
	plan   *history.Plan
	point  string          // of plan.To
	result *history.Result // nil: it was not applied
}

func (r *undoReport) raisesLevel() bool { return r.plan.Revive == change.ReviveNeedsLevel }

// isDenied reports whether the plan is empty because the caller may not see what it should restore.
func (r *undoReport) isDenied() bool {
	denied := func(s history.Skip) bool {
		return s.Lost && slices.Contains([]history.Reason{
			history.ReasonWithheld, history.ReasonACLMasked, history.ReasonAuthorWithheld,
		}, s.Reason)
	}
	return len(r.plan.Steps) == 0 && (r.plan.WithheldLost > 0 || slices.ContainsFunc(r.plan.Skipped, denied))
}

// pinnedCommand applies this plan, or what is left of it, and nothing that a later change would add to it.
func (r *undoReport) pinnedCommand() string {
	u := r.undo
	u.Through, u.Apply = cmp.Or(u.Through, r.plan.Through), true
	u.WidenAccess = r.plan.WidensAccess()
	u.Plain = u.Plain || r.plan.Revive == change.ReviveMigrating
	return r.undoCommand(u, r.plan.To)
}

// deletesTop reports whether the plan deletes the whole subtree.
func (r *undoReport) deletesTop() bool {
	return slices.ContainsFunc(r.plan.Steps, func(s history.Step) bool { return s.Action == change.ActionDelete && s.Path == r.plan.Options.Path })
}

// intoCommand restores elsewhere what this plan can't put back in place; "" if there is nothing of that kind.
func (r *undoReport) intoCommand() string {
	u := r.undo
	if u.Into != "" || u.Import != nil || !slices.ContainsFunc(r.plan.Skipped, isDisplaced) {
		return ""
	}
	u.WidenAccess = false // that is another plan
	u.Into, u.Apply = fmt.Sprintf("%s-restored-%#x", u.Path, r.plan.To), true
	if u.Path == zk.Root {
		u.Into = fmt.Sprintf("/restored-%#x", r.plan.To)
	}
	return r.undoCommand(u, r.plan.To)
}

func isDisplaced(s history.Skip) bool {
	return s.Lost && (s.Reason == history.ReasonReplaced || s.Reason == history.ReasonParent || s.Reason == history.ReasonLater)
}

func (r *undoReport) apply(ctx context.Context) error {
	if u := r.undo; r.deletesTop() && u.To.IsTime && u.Through == 0 {
		fmt.Fprintln(r.cfg.Err, "If that is what you mean, apply this plan with:")
		r.suggest(r.cfg.Err, r.pinnedCommand())
		return &cliutil.CodeError{Code: cliutil.ExitRefused, Err: fmt.Errorf("%q did not exist at %s, and would be deleted; nothing was changed", u.Path, r.point)}
	}
	if r.plan.WidensAccess() && !r.undo.WidenAccess {
		return &cliutil.CodeError{Code: cliutil.ExitRefused, Err: fmt.Errorf(
			"%w, as the plan shows; nothing was changed. Choose a later point, or consent with --widen-access",
			history.ErrWidensAccess)}
	}
	if r.raisesLevel() {
		if r.cfg.JSON { // else the plan has just said it
			fmt.Fprintln(r.cfg.Err, levelWarning)
		}
		if r.cfg.Confirm != nil && !r.cfg.Confirm(ctx, "Raise the feature level?") {
			return &cliutil.CodeError{Code: cliutil.ExitRefused, Err: errors.New("not confirmed; nothing was changed")}
		}
	}
	if len(r.plan.Steps) > 0 && (r.undo.To.IsTime || r.undo.Overwrite && r.undo.Through == 0) { // the same line would differ
		fmt.Fprintln(r.cfg.Err, "If this is interrupted, finish it with:")
		r.suggest(r.cfg.Err, r.pinnedCommand())
	}
	p := &progress{Progress: cliutil.NewProgress(r.cfg.Err, progressInterval), began: time.Now()}
	r.onRetry = p.retrying
	result, err := r.history.Apply(ctx, r.plan, history.ApplyOptions{
		RaiseLevel: r.raisesLevel(), WidenAccess: r.undo.WidenAccess, Conn: r.conn, Progress: p.advance,
	})
	p.Clear()
	if result.Done == 0 && exitCode(err) == cliutil.ExitRefused {
		return err
	}
	r.result = &result
	switch {
	case err != nil && ctx.Err() != nil:
		return errors.New("interrupted; the undo is incomplete")
	case err != nil:
		return fmt.Errorf("the undo is incomplete: %w", err)
	}
	return r.incomplete()
}

// incomplete says what should have been restored and was not; nil if there is nothing.
func (r *undoReport) incomplete() error {
	lost := slices.DeleteFunc(slices.Clone(r.plan.Skipped), func(s history.Skip) bool { return !s.Lost })
	collision := slices.IndexFunc(r.plan.LostCounters, func(c history.Counter) bool { return c.Collides })
	switch failed := r.result.Failed; {
	case len(failed) > 0:
		return fmt.Errorf("the undo is incomplete: %s failed, first %s %q: %w", count(len(failed), "step"), failed[0].Action, r.local(failed[0].Path), failed[0].Err)
	case r.plan.WithheldLost > 0:
		return fmt.Errorf("the undo is incomplete: %s could not be undone: %w", count(r.plan.WithheldLost, "change"), history.ErrWithheld)
	case len(lost) > 0:
		return fmt.Errorf("the undo is incomplete: %s could not be restored, first %q; the plan says why", count(len(lost), "znode"), r.local(lost[0].Path))
	case collision >= 0:
		return fmt.Errorf("the undo is incomplete: the sequence counter of %q is below its children's numbers, so sequential creates there will fail; "+
			"repeat the undo without --plain to raise it, or consume those children first", r.local(r.plan.LostCounters[collision].Path))
	}
	return nil
}

// progress shows how far an undo is.
type progress struct {
	*cliutil.Progress
	began   time.Time
	failing bool // a failure was shown, and no batch has succeeded since
}

func (p *progress) advance(finished, total int) {
	if p.failing = false; p.Terminal || time.Since(p.began) >= progressInterval {
		p.Show(fmt.Sprintf("Applying: %d of %s (%d%%)", finished, count(total, "step"), 100*finished/max(1, total)))
	}
}

func (p *progress) retrying(err error) {
	if !p.failing {
		p.failing = true
		p.Print("Retrying: " + cliutil.Explain(err) + "\n")
	}
}
