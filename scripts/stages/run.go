package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"
)

const stateDir = ".cache/stages"

var (
	errNotPassed = errors.New("not all stages have passed")
	errBudget    = errors.New("the time budget ran out")
	errModified  = errors.New("the sources changed during the run; see git status")
)

// run is one invocation of a tier. Only the goroutine that schedules the stages uses it.
type run struct {
	tier
	revision revision
	results  *results
	out      io.Writer
	selected []stage
	pending  []stage
	running  []stage
	done     map[string]bool // the stages that have passed in this run, or earlier at this revision
}

func (t tier) dir() string { return filepath.Join(stateDir, t.name) }

func (t tier) run(ctx context.Context, o options, out io.Writer) (err error) {
	r := &run{tier: t, out: out, done: map[string]bool{}}
	if r.selected, err = t.selection(o.stages); err != nil {
		return err
	}
	if r.revision, err = currentRevision(); err != nil {
		return err
	}
	if !o.list {
		held, err := r.acquire()
		if err != nil {
			return err
		}
		defer held.Close()
	}
	if r.results, err = readResults(t.dir()); err != nil {
		return err
	}
	if o.list {
		_, err := io.WriteString(out, r.report(r.selected))
		return err
	}
	if o.budget > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, o.budget, errBudget)
		defer cancel()
	}
	if err := errors.Join(r.results.closeAbandoned(), r.plan(o)); err != nil {
		return err
	}
	if err := r.schedule(ctx); err != nil {
		return err
	}
	return r.conclude()
}

// acquire checks that the tier may run, and locks the checkout.
func (r *run) acquire() (*os.File, error) {
	if r.release && !r.revision.isCommit() {
		return nil, fmt.Errorf("make %s records its results under a commit, so it needs a git clone without changes; "+
			"clone the repository, or commit or remove what git status lists", r.name)
	}
	if err := os.MkdirAll(r.dir(), 0o755); err != nil {
		return nil, err
	}
	return lock(filepath.Join(stateDir, "lock"))
}

// plan queues the stages that have not passed at this revision. Those without a verdict come first, so that runs with
// a budget make progress even if a stage keeps failing, or if there are new commits between them.
func (r *run) plan(o options) error {
	for _, s := range r.selected {
		if o.fresh && (len(o.stages) == 0 || s.named(o.stages...)) {
			if err := r.results.add(record{Stage: s.name, Revision: r.revision, Outcome: discarded}); err != nil {
				return err
			}
		}
		if last := r.results.of(s.name, r.revision); last.succeeded() && last.Revision == r.revision {
			r.done[s.name] = true
		} else {
			r.pending = append(r.pending, s)
		}
	}
	rank := func(s stage) int {
		return slices.Index([]outcome{notRun, failed, passedOnRetry, passed}, r.results.of(s.name, r.revision).Outcome)
	}
	slices.SortStableFunc(r.pending, func(a, b stage) int { return cmp.Compare(rank(a), rank(b)) })
	for _, s := range slices.Backward(r.selected) {
		// What a stage has built or installed may have been deleted since. If it has not, this takes a moment.
		if r.done[s.name] && s.seeds == 0 && slices.ContainsFunc(r.pending, func(p stage) bool { return p.dependsOn(s) }) {
			s.minutes = 0
			r.pending = slices.Insert(r.pending, 0, s)
			delete(r.done, s.name)
		}
	}
	fmt.Fprintf(r.out, "make %s at %s: %d to run, %d already passed\n", r.name, r.revision, len(r.pending), len(r.done))
	return nil
}

// schedule runs the pending stages. It returns an error only if it cannot record their results.
func (r *run) schedule(ctx context.Context) (failure error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	finished := make(chan *attempt)
	for len(r.pending)+len(r.running) > 0 {
		var a *attempt
		if s, ok := r.next(); ok {
			a = newAttempt(r.tier, s, r.revision)
			if r.admit(ctx, a) {
				r.running = append(r.running, s)
				r.printStart(a)
				go func() { a.execute(ctx); finished <- a }()
				continue
			}
		} else {
			a = <-finished
			r.running = slices.DeleteFunc(r.running, func(s stage) bool { return s.name == a.Stage })
			r.checkSources(a, stop)
		}
		if err := r.finish(a); err != nil {
			failure = fmt.Errorf("cannot record the result of %s: %w", a.Stage, err)
			stop(failure)
		}
	}
	return failure
}

// next removes and returns the first pending stage that need not wait. No stage overtakes one that runs alone.
func (r *run) next() (stage, bool) {
	busy := map[pool]int{}
	for _, s := range r.running {
		busy[s.pool]++
	}
	for i, s := range r.pending {
		switch {
		case slices.ContainsFunc(r.pending, s.dependsOn) || slices.ContainsFunc(r.running, s.dependsOn):
		case busy[alone] > 0 || (s.pool == alone && len(r.running) > 0):
			return stage{}, false
		case busy[s.pool] < max(1, r.slots[s.pool]):
			r.pending = slices.Delete(r.pending, i, i+1)
			return s, true
		}
	}
	return stage{}, false
}

// admit reports whether an attempt can start. If not, the attempt has its outcome.
func (r *run) admit(ctx context.Context, a *attempt) bool {
	blocker := slices.IndexFunc(r.selected, func(s stage) bool { return a.stage.dependsOn(s) && !r.done[s.name] })
	deadline, hasBudget := ctx.Deadline()
	switch missing := a.stage.missing(); {
	case missing != "":
		a.lack(missing)
	case ctx.Err() != nil:
		a.end(notRun, context.Cause(ctx).Error())
	case blocker >= 0:
		a.end(notRun, r.selected[blocker].name+" has not passed")
	case hasBudget && time.Until(deadline) < time.Duration(a.stage.minutes)*time.Minute:
		a.end(notRun, "it does not fit into the rest of the time budget")
	default:
		err := a.prepare(r.results.of(a.Stage, r.revision))
		if err == nil {
			err = errors.Join(r.results.add(a.record), r.saveReport())
		}
		if err == nil {
			return true
		}
		a.end(notRun, err.Error())
	}
	return false
}

// checkSources keeps a pass from being credited to the revision if the stage may have seen other sources.
func (r *run) checkSources(a *attempt, stop context.CancelCauseFunc) {
	if now, err := currentRevision(); err == nil && now == r.revision {
		return
	}
	if r.release {
		stop(errModified)
	}
	if a.succeeded() && r.release {
		a.end(notRun, errModified.Error())
	} else if a.succeeded() {
		a.Revision, a.Detail = a.Revision+"+edited", errModified.Error()
	}
}

func (r *run) finish(a *attempt) error {
	for _, earlier := range r.results.byStage[a.Stage] {
		if a.succeeded() && earlier.Revision == a.Revision && earlier.Outcome == failed && !earlier.Missing {
			a.end(passedOnRetry, "it failed in "+earlier.Log)
		}
	}
	r.done[a.Stage] = a.succeeded()
	r.printEnd(a)
	return errors.Join(r.results.add(a.record), r.saveReport())
}
