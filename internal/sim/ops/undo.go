package ops

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/history/archive"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/sim/bubble"
	"gopherwood/replica/admin"
)

// undoDeletion deletes a queue by mistake while its clients run, and applies the undo that history suggests. Each job has
// to be back or be named as lost, and with UndoOptions.Into all have to be somewhere.
func undoDeletion(op *operator) {
	op.faults.limit(mildFaults) // worse ones may leave a gap in every server's history
	op.awaitNoGuests()
	op.awaitWrites() // so that the highest zxid is one of this ensemble
	top, after := fmt.Sprint("/app-", op.Rand.Uint32()), op.ledger.highestZxid()
	q := op.startQueue(top + "/queue")
	defer q.stop()
	q.awaitJobs(12)
	s := op.openSession()
	defer s.Detach()
	for round := range 1 + op.Rand.IntN(2) {
		if round > 0 {
			op.Count("undo: several deletions")
		}
		op.deleteAll(s, bubble.Pick(op.Rand, []string{top, q.path}))
		q.awaitJobs(1 + op.Rand.IntN(8))
	}

	h := op.historyClient(nil)
	defer h.Close()
	o, found := op.suggestedUndo(h, top, after, s.SessionID())
	survivors := op.valuesBelow(top)
	var named []string
	if found {
		named = op.undo(h, o)
	}
	op.checkJobs(q, top, func(j job, at []string) bool {
		_, survived := survivors[j.data]
		return slices.Contains(at, j.path) || !survived && slices.Contains(named, j.path)
	}, "is neither in place nor named as lost")
	if len(named) > 0 {
		op.Count("undo: into another path", named)
		o.Into = top + "-rescued"
		named = op.undo(h, o)
		copies := op.valuesBelow(o.Into)
		op.checkJobs(q, top, func(j job, at []string) bool { return at != nil || copies[j.data] != nil },
			fmt.Sprintf("was restored nowhere by an undo into another path, which names %v as lost", named))
	}
	q.awaitJobs(2) // a sequence counter that is too low would refuse them
}

// awaitNoGuests waits until the leader has forgotten former members that returned as guests and were stopped again. The
// first undo needs an answer from every server, also from those.
func (op *operator) awaitNoGuests() {
	defer op.faults.limit(noFaults)() // a new leader starts to wait again
	isGuest := func(m admin.Member) bool { return !slices.Contains(op.members.ids(), m.Server) }
	if !op.Within(forgetGuestWithin, func() bool {
		_, s := op.leader()
		return s != nil && !slices.ContainsFunc(s.Members, isGuest)
	}) {
		op.Fatalf("a guest that was stopped is not forgotten")
	}
}

func (op *operator) openSession() (s *session) {
	op.retry("a session opens", func(ctx context.Context) (err error) {
		s, err = op.connect(ctx, 0, op.members.ids()...)
		return err
	})
	return s
}

// retry repeats a command until it succeeds.
func (w *world) retry(what string, command func(context.Context) error) {
	w.until(func() bool {
		err := w.call(command)
		if err != nil {
			w.Trace.Printf("waiting until %s: %v", what, err)
		}
		return err == nil
	}, "%s", what)
}

// deleteAll is "gopherwood deleteall", which the operator may interrupt.
func (op *operator) deleteAll(s *session, path string) {
	o := client.DeleteAllOptions{BatchSize: 1 + op.Rand.IntN(4)}
	if left := 2 + op.Rand.IntN(6); op.OneIn(3) {
		op.Count("undo: interrupted deletion")
		o.Check = func(client.Entry) error {
			if left--; left < 0 {
				return errKilled
			}
			return nil
		}
	}
	err := op.call(func(ctx context.Context) error {
		_, err := s.DeleteAll(ctx, path, o)
		return err
	})
	op.Trace.Printf("deleteall %s: error %v", path, err)
}

// suggestedUndo is the one for a session's deletes below top; false if it has deleted nothing.
func (op *operator) suggestedUndo(h *history.Client, top string, after, session int64) (o history.UndoOptions, found bool) {
	var runs []history.Run
	op.retry("history answers", func(ctx context.Context) error {
		var deletions history.Deletions
		for page, err := range h.Pages(ctx, change.Filter{Path: top, Scope: change.ScopeSubtree}, after, history.Latest) {
			if err != nil {
				return err
			}
			for _, t := range page.Transactions {
				deletions.Add(t)
			}
		}
		runs = deletions.Runs()
		return nil
	})
	i := slices.IndexFunc(runs, func(r history.Run) bool { return r.Author.Session == session })
	if i < 0 {
		return o, false
	}
	return history.UndoOptions{Path: runs[i].Path, To: change.Moment{Zxid: runs[i].UndoTo}, Session: session}, true
}

// undo plans and applies until a run completes. It returns the paths that this run names as lost or failed.
func (op *operator) undo(h *history.Client, o history.UndoOptions) (named []string) {
	op.retry("an undo completes", func(ctx context.Context) error {
		plan, err := h.PlanUndo(ctx, o)
		if err != nil {
			return err
		}
		result, err := h.Apply(ctx, plan, history.ApplyOptions{RaiseLevel: true})
		op.Trace.Printf("undo %+v: skipped %+v, result %+v", o, plan.Skipped, result)
		named = nil
		for _, skip := range plan.Skipped {
			if skip.Lost && skip.Copy == "" {
				named = append(named, skip.Path)
			}
		}
		for _, failure := range result.Failed {
			named = append(named, failure.Path)
		}
		if err == nil && o.Into != "" && len(result.Failed) > 0 {
			return result.Failed[0].Err // the producer has taken a path meanwhile
		}
		return err
	})
	return named
}

// valuesBelow returns the paths that have each value, as of now.
func (op *operator) valuesBelow(top string) map[string][]string {
	paths := map[string][]string{}
	var walk func(t *tree.Tree, path string)
	walk = func(t *tree.Tree, path string) {
		data, _, _ := t.Get(path, nil)
		paths[string(data)] = append(paths[string(data)], path)
		var names []string
		t.Children(path, nil, func(name []byte) bool { names = append(names, string(name)); return true })
		for _, name := range names {
			walk(t, path+"/"+name)
		}
	}
	id := op.members.ids()[0]
	op.until(func() bool { _, err := op.probe(id); return err == nil }, "server %d is current", id)
	op.hosts[id].process.Read(func(t *tree.Tree) { walk(t, top) })
	return paths
}

// checkJobs tests each pending job with the paths below top that have its data.
func (op *operator) checkJobs(q *queue, top string, ok func(j job, at []string) bool, otherwise string) {
	now := time.Now()
	paths := op.valuesBelow(top)
	q.awaitTakes()
	for _, j := range q.pending() {
		if j.received.Before(now) && !ok(j, paths[j.data]) {
			op.Fatalf("the acknowledged %s at %s %s", j.data, j.path, otherwise)
		}
	}
}

// undoFromArchive reverts a value after the servers' history was purged: first with a clone's archive, then with their own.
func undoFromArchive(op *operator) {
	op.faults.limit(noFaults)
	op.awaitNoGuests()
	path, s := fmt.Sprint("/config-", op.Rand.Uint32()), op.openSession()
	defer s.Detach()
	op.takeBackup()
	own, other := op.newArchiver(op.members.ids()...), op.newArchiver(op.startClone(op.newDisk(), op.lastBackup().restore))
	catchUp := func() { own.catchUp(); other.catchUp() }
	catchUp()
	op.Must(op.call(func(ctx context.Context) error {
		_, err := s.Create(ctx, path, []byte("right"), client.CreateOptions{})
		return err
	}), "create")
	op.Wait(time.Second)
	o := history.UndoOptions{Path: path, To: change.Moment{Time: time.Now(), IsTime: true}, Overwrite: true}
	op.Wait(time.Second)
	op.Must(op.call(func(ctx context.Context) error {
		_, err := s.Set(ctx, path, []byte("wrong"), -1)
		return err
	}), "set")
	op.Wait(archiveEvery) // an idle archive records its time only with a backup, or every few seconds
	catchUp()
	op.retry("history is purged", func(ctx context.Context) error {
		return op.historyClient(nil).Purge(ctx, change.Moment{Time: time.Now().Add(-clockSlack), IsTime: true})
	})
	catchUp()

	h := op.historyClient(op.sourceOf(other))
	if err := op.call(func(ctx context.Context) error {
		_, err := h.PlanUndo(ctx, o)
		return err
	}); !errors.Is(err, history.ErrOtherEnsemble) {
		op.Fatalf("an undo with a clone's archive returns %v", err)
	}
	if named := op.undo(op.historyClient(op.sourceOf(own)), o); named != nil || op.valuesBelow(path)["right"] == nil {
		op.Fatalf("an undo from the archive has not reverted %s, and names %v", path, named)
	}
}

// sourceOf opens a copy of an archive.
func (w *world) sourceOf(a *archiver) history.Source {
	dir := w.tempDir()
	w.copyFiles(bubble.Clone(a.disk), archiveDir, vfs.OS(), dir)
	source, err := archive.OpenSource(dir)
	w.Must(err, "open an archive")
	return source
}
