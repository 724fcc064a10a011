package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gopherwood/client"
	"gopherwood/history/change"
	"gopherwood/zk"
)

// ApplyOptions says how to apply a plan.
type ApplyOptions struct {
	// RaiseLevel allows raising the feature level, which the first undo needs on servers of 0.5.0.
	RaiseLevel bool
	// WidenAccess allows the steps in Plan.Access that widen access.
	WidenAccess bool
	// Conn makes ordinary writes. A plain undo needs it, and so do values of about 3 MiB and more, which then lose
	// their version and ctime.
	Conn *client.Client
	// Progress is called after each batch with the number of steps that have succeeded or failed. It may be nil.
	Progress func(finished, total int)
}

// Result is what Apply did. Steps that are neither done nor failed were not reached, or their outcome is unknown.
type Result struct {
	Done    int // steps
	Skipped int // znodes: len(Plan.Skipped)
	Failed  []Failure
}

// Failure is a write that was refused: a step, or the final ACL of a znode that a step has created.
type Failure struct {
	Action change.Action
	Path   string
	Err    error // ErrConflict, or a zk.Code such as zk.ErrNoAuth
}

// Apply carries out a plan, in batches, while the ensemble keeps serving. Steps that fail are in the result, and are no
// error. If a server or the leader fails, it finds out from the history what was applied, and goes on. After an error,
// or if the process is interrupted, plan and apply again.
//
// A znode whose ACL would keep the caller from creating its children gets entries for the caller until the end.
func (c *Client) Apply(ctx context.Context, p *Plan, o ApplyOptions) (Result, error) {
	a := &applier{c: c, options: o, plan: p, since: p.Through, top: p.Options.Path}
	err := a.prepare(ctx)
	if err == nil {
		err = a.run(ctx)
	}
	result := Result{Done: a.done, Skipped: len(p.Skipped)}
	for _, w := range a.failed {
		result.Failed = append(result.Failed, Failure{w.Action, w.Path, w.err()})
	}
	return result, err
}

// applier is one call of Apply.
type applier struct {
	c       *Client
	options ApplyOptions
	plan    *Plan
	top     string       // all that is written is within it
	plain   *plainWriter // nil if it is not needed

	since    int64 // the writes of the batch in progress have later zxids
	done     int
	finished int
	failed   []*write
	interim  []Step // set the final ACLs; parents first
}

// write is a step on its way.
type write struct {
	*Step
	extra   bool // it is not one of the plan's steps
	known   bool // code is its outcome
	code    zk.Code
	interim *zk.Stat // of the znode that it has created with an interim ACL
}

// err is the reason for a write's failure.
func (w *write) err() error {
	if w.isConflict() || w.code == zk.ErrNotEmpty || w.code == zk.ErrNoNode && w.Action != change.ActionCreate {
		return fmt.Errorf("%w (%w)", ErrConflict, w.code)
	}
	return w.code
}

// isConflict reports whether a write's own guard has failed.
func (w *write) isConflict() bool { return w.code == zk.ErrNodeExists || w.code == zk.ErrBadVersion }

// prepare fails for what can be foreseen, before anything is written.
func (a *applier) prepare(ctx context.Context) error {
	if len(a.plan.Steps) == 0 {
		return nil
	}
	if err := a.c.pin(a.plan.Ensemble); err != nil {
		return err
	}
	switch {
	case a.plan.WidensAccess() && !a.options.WidenAccess:
		return ErrWidensAccess
	case a.plan.Revive == change.ReviveMigrating:
		return ErrMigrating
	case a.plan.Revive == change.ReviveNeedsLevel && !a.options.RaiseLevel:
		return ErrNeedsLevel
	}
	needsConn := false
	for i := range a.plan.Steps {
		s := &a.plan.Steps[i]
		needsConn, a.top = needsConn || a.isPlain(s), commonAncestor(a.top, s.Path)
	}
	if needsConn && a.options.Conn == nil {
		return errors.New("history: a plain undo, or one of a very large value, needs ApplyOptions.Conn")
	}
	retry := retrier{c: a.c}
	return retry.do(ctx, func() (err error) {
		// A reset since planning makes the guards meaningless.
		if _, err := a.c.scan(ctx, change.Filter{Path: a.top}, a.since, Latest, ignoreChange); err != nil || !needsConn {
			return err
		}
		a.plain, err = newPlainWriter(ctx, a.c, a.options.Conn)
		return err
	})
}

func (a *applier) isPlain(s *Step) bool { return a.plan.Options.Plain || s.isLarge() }

func (a *applier) run(ctx context.Context) error {
	if err := a.writeAll(ctx, writesOf(a.plan.Steps, false)); err != nil {
		return err
	}
	// A reverted ACL may allow what was refused before it, and deletes may have made room under a quota.
	if slices.ContainsFunc(a.failed, func(w *write) bool { return w.code == zk.ErrNoAuth || w.code == zk.ErrQuotaExceeded }) && a.done > 0 {
		var again []*write
		a.failed = slices.DeleteFunc(a.failed, func(w *write) bool {
			if !w.isConflict() {
				again = append(again, &write{Step: w.Step})
			}
			return !w.isConflict()
		})
		if err := a.writeAll(ctx, again); err != nil {
			return err
		}
	}
	slices.Reverse(a.interim)
	return a.writeAll(ctx, writesOf(a.interim, true))
}

func writesOf(steps []Step, extra bool) []*write {
	writes := make([]*write, len(steps))
	for i := range steps {
		writes[i] = &write{Step: &steps[i], extra: extra}
	}
	return writes
}

func (a *applier) writeAll(ctx context.Context, writes []*write) error {
	for len(writes) > 0 {
		n := a.batchLen(writes)
		err := a.writeBatch(ctx, writes[:n])
		a.count(writes[:n])
		if err != nil {
			return err
		}
		if writes = writes[n:]; a.options.Progress != nil {
			a.options.Progress(a.finished, len(a.plan.Steps))
		}
	}
	return nil
}

// batchLen is how many writes go into the next batch. It keeps a container with its first child if it can, since an
// empty container is deleted.
func (a *applier) batchLen(writes []*write) int {
	cut, size := 0, 0
	for n, w := range writes {
		r := w.revival()
		size += r.Size()
		if n > 0 && !isFirstChildOfContainer(writes[n-1], w) {
			cut = n
		}
		if n > 0 && (size > change.MaxReviveBytes || n == change.MaxRevivals) || cut >= a.c.maxBatch {
			return cmp.Or(cut, n)
		}
	}
	return len(writes)
}

func isFirstChildOfContainer(previous, w *write) bool {
	return w.Action == change.ActionCreate && previous.Action == change.ActionCreate &&
		previous.Target.Kind == change.Container && zk.Parent(w.Path) == previous.Path
}

// count adds the known outcomes of a batch to the result.
func (a *applier) count(batch []*write) {
	for _, w := range batch {
		switch {
		case !w.known:
		case w.code != zk.OK && !(w.code == zk.ErrNodeExists && a.plan.scaffolding[w.Path]):
			a.failed = append(a.failed, w)
		case !w.extra:
			a.done++
		}
		if w.interim != nil {
			a.interim = append(a.interim, Step{change.ActionSetACL, w.Path, &change.Node{Stat: *w.interim}, w.Target})
		}
	}
	a.finished = min(max(a.finished, a.done+len(a.failed)), len(a.plan.Steps))
}
