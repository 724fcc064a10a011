package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/vfs"
)

// Ensemble is what an Archiver pulls from. Backup may be called while the other methods run.
type Ensemble interface {
	// Check says why the servers cannot be archived. That is a *RefusedError unless waiting may help.
	Check(ctx context.Context) error
	// Barrier returns a point that includes every write acknowledged before the call.
	Barrier(ctx context.Context) (Point, error)
	// Changes yields all changes in (after, until] of the ensemble that Barrier has named last, as history.Source does.
	Changes(ctx context.Context, after, until int64) iter.Seq2[change.Page, error]
	// Salvage returns changes that follow a point, from any server that has some. It needs no quorum.
	Salvage(ctx context.Context, from history.Cursor) (page change.Page, found bool)
	// Backup writes a backup that includes every write acknowledged before the call. No change in it is stamped later than
	// the Time returned.
	Backup(ctx context.Context, w io.Writer) (offline.BackupInfo, error)
}

// Point is a position in an ensemble's history.
type Point struct {
	Ensemble  string
	Ancestors string // as in replica.Status
	Zxid      int64
	TimeMs    int64 // on the ensemble's clock; every write acknowledged by then has a zxid up to Zxid
}

// RefusedError says that an ensemble cannot be archived until an operator changes something.
type RefusedError struct{ Err error }

// Error is the reason.
func (e *RefusedError) Error() string { return e.Err.Error() }

// Unwrap is the reason.
func (e *RefusedError) Unwrap() error { return e.Err }

func refusedf(format string, args ...any) error { return &RefusedError{fmt.Errorf(format, args...)} }

func isRefusal(err error) bool {
	_, ok := errors.AsType[*RefusedError](err)
	return ok
}

// Options configure an Archiver. Dir and Ensemble are required.
type Options struct {
	Dir      string
	Ensemble Ensemble
	Every    time.Duration // between backups; 0: DefaultEvery
	Keep     time.Duration // how far back from the archive's end points stay restorable; 0: DefaultKeep
	Accept   string        // ID of an ensemble that may continue the archive, although it lacks some of its writes or is a clone
	Sources  []string      // where the servers are, without spaces; a rebuilt ensemble elsewhere needs Accept
	Tree     tree.Options
	Log      *slog.Logger // nil: slog.Default()
	FS       vfs.FS       // nil: the operating system's
}

// Archiver keeps an archive up to date. One goroutine pulls changes; another takes, verifies and expires backups.
type Archiver struct {
	o       Options
	store   *store
	metrics *metrics
	wanted  chan struct{} // a chain has ended, so a backup is needed
	polled  chan struct{} // a poll has finished

	sources  []string  // as noted in the archive
	gapSince time.Time // when polls began to meet a gap; zero if they do not
}

// Open locks the archive in o.Dir, or creates one if that is empty or missing.
func Open(o Options) (*Archiver, error) {
	o.Every, o.Keep, o.Log = cmp.Or(o.Every, DefaultEvery), cmp.Or(o.Keep, DefaultKeep), cmp.Or(o.Log, slog.Default())
	o.FS = cmp.Or(o.FS, vfs.OS())
	s, damage, err := openStore(o.FS, o.Dir, time.Now)
	if err != nil {
		return nil, err
	}
	a := &Archiver{o: o, store: s, sources: s.readSources(), metrics: newMetrics(restorableUntil(o.FS, o.Dir)), wanted: make(chan struct{}, 1), polled: make(chan struct{}, 1)}
	if damage != nil {
		a.metrics.verifyFailures.Inc()
		o.Log.Error(`the archive is damaged; "gopherwood cluster archive --verify" shows what can be restored`, "error", damage)
	}
	return a, nil
}

// Close releases the directory. Run must have returned.
func (a *Archiver) Close() error { return a.store.close() }

// Run archives until ctx ends, and then returns nil. It fails only at the start: on a refusal, or if a new archive cannot
// reach its ensemble. Later failures are logged and retried, and show as lag.
func (a *Archiver) Run(ctx context.Context) error {
	failures := failureLog{log: a.o.Log, task: "archiving changes", counter: a.metrics.pollFailures}
	for {
		err := a.o.Ensemble.Check(ctx)
		if err == nil {
			err = a.poll(ctx) // before the first backup, which has to know whether the last chain continues
		}
		if err == nil || ctx.Err() != nil {
			break
		}
		if isRefusal(err) || a.store.position().ensemble == 0 {
			return err
		}
		if failures.note(err); !concurrent.Sleep(ctx, pollInterval) {
			break
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return a.keepBackups(ctx) })
	for concurrent.Sleep(ctx, pollInterval) {
		if err := a.poll(ctx); ctx.Err() == nil {
			failures.note(err)
		}
	}
	return g.Wait()
}

// poll adds all changes that were acknowledged before the call to the live chain, or ends that chain.
func (a *Archiver) poll(ctx context.Context) (err error) {
	defer concurrent.Notify(a.polled)
	if err := a.checkFiles(); err != nil {
		return err
	}
	began, h := time.Now(), a.store.position()
	p, err := a.o.Ensemble.Barrier(ctx)
	if err != nil {
		return errors.Join(err, a.store.flush(), a.salvage(ctx))
	}
	id, err := a.admit(p, h)
	if err == nil {
		err = a.noteSources()
	}
	switch {
	case err != nil || !h.live:
		return err
	case id != h.ensemble:
		a.endChain(h, fmt.Errorf("the ensemble was rebuilt by a restore or a recovery, and is now %s", p.Ensemble))
		return nil
	case p.Zxid < h.through:
		a.endChain(h, fmt.Errorf("the ensemble has gone back to zxid %#x", p.Zxid))
		return nil
	}
	switch err = a.pull(ctx, h, p, began); {
	case err == nil:
		a.gapSince = time.Time{}
		a.metrics.caughtUp(began)
	case a.mayBeBridged(err):
	case isDiscontinuity(err):
		a.endChain(h, err)
		return nil
	case errors.Is(err, errChainEnded):
		return nil
	}
	return err
}

// salvage adds the last writes before the quorum was lost.
func (a *Archiver) salvage(ctx context.Context) error {
	for h := a.store.position(); h.live; h = a.store.position() {
		page, found := a.o.Ensemble.Salvage(ctx, history.Cursor{Ensemble: ensembleName(h.ensemble), Zxid: h.through})
		if !found {
			break
		}
		if err := a.store.addChanges(h.chain, &page, 0, max(h.untilMs, time.Now().UnixMilli())); err != nil {
			return err
		}
	}
	return nil
}

// mayBeBridged reports whether err is a gap that a server which is down may fill, and is still worth waiting for.
func (a *Archiver) mayBeBridged(err error) bool {
	gap, ok := errors.AsType[*history.GapError](err)
	if !ok || len(gap.Unreachable) == 0 {
		return false
	}
	if a.gapSince.IsZero() {
		a.gapSince = time.Now()
	}
	return time.Since(a.gapSince) < gapPatience
}

func isDiscontinuity(err error) bool {
	_, isGap := errors.AsType[*change.GapError](err)
	_, isReset := errors.AsType[*change.ResetError](err)
	return isGap || isReset
}

// pull adds the changes up to p to the chain of h. p was requested at began.
func (a *Archiver) pull(ctx context.Context, h head, p Point, began time.Time) error {
	nowMs := func() int64 { return p.TimeMs + time.Since(began).Milliseconds() }
	if p.Zxid == h.through {
		return a.store.addChanges(h.chain, &change.Page{After: p.Zxid, Through: p.Zxid}, p.TimeMs, nowMs())
	}
	for page, err := range a.o.Ensemble.Changes(ctx, h.through, p.Zxid) {
		if err == nil && page.Ensemble != p.Ensemble {
			err = fmt.Errorf("a server has sent changes of ensemble %s instead of %s", page.Ensemble, p.Ensemble)
		}
		if err != nil {
			return err
		}
		if page.Through >= p.Zxid {
			return a.store.addChanges(h.chain, &page, p.TimeMs, nowMs())
		}
		if err := a.store.addChanges(h.chain, &page, 0, nowMs()); err != nil {
			return err
		}
	}
	return fmt.Errorf("the changes have ended before zxid %#x", p.Zxid)
}

func (a *Archiver) endChain(h head, why error) {
	a.gapSince = time.Time{}
	_ = a.store.flush() // at worst a few idle seconds cannot be restored
	if a.store.endChain(h.chain) {
		a.metrics.gaps.Inc()
		a.o.Log.Warn("the archive has a gap; a new chain begins with the next backup", "after_zxid", change.Hex(a.store.position().through), "reason", why)
		concurrent.Notify(a.wanted)
	}
}

// checkFiles starts over with what the directory holds if a file is gone that the latest state needs.
func (a *Archiver) checkFiles() error {
	loss := a.store.checkFiles()
	if loss != nil {
		a.metrics.verifyFailures.Inc()
		a.metrics.gaps.Inc()
		a.metrics.setBack(restorableUntil(a.o.FS, a.o.Dir))
		a.o.Log.Error("the archive has lost a file, and its latest state can't be restored; a new chain begins with the next backup", "error", loss)
		defer concurrent.Notify(a.wanted)
		a.sources = nil // they may be gone too
	}
	return a.store.reopenIfLost()
}
