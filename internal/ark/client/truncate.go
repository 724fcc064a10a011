package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"gopherwood/internal/ark/common/settle"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// Truncate sets the file's length, and applies set, which may be nil. The file need not be open for writing.
func (f *File) Truncate(ctx context.Context, length int64, set *namespace.Update) error {
	if length%f.ChunkBytes() > 0 {
		if err := f.refuseOverwritten(ctx, uint32(length/f.ChunkBytes())); err != nil {
			return err
		}
	}
	if err := f.gate.Acquire(ctx, exclusiveWeight); err != nil {
		return err
	}
	defer f.gate.Release(exclusiveWeight)
	for {
		if err := f.catchUp(ctx); err != nil {
			return err
		}
		d, err := f.truncate(ctx, length, set)
		switch {
		case err == nil:
			return f.catchUp(ctx)
		case errors.Is(err, namespace.StillShared) && f.Reported().Shared:
			if err := f.unshareExclusive(ctx); err != nil {
				return err
			}
		case errors.Is(err, namespace.Busy):
			concurrent.Sleep(ctx, busyPause)
		case !errors.Is(err, namespace.Behind) || len(d.Files) == 0:
			return err
		}
	}
}

func (f *File) truncate(ctx context.Context, length int64, set *namespace.Update) (d *wire.Result, err error) {
	f.mu.Lock()
	cmd := &wire.Command{Op: wire.OpTruncate, Inode: f.id, Length: length, Bytes: f.attemptedEnd, Set: set}
	f.mu.Unlock()
	switch s := f.writer.Load(); {
	case f.locks.Lost():
		return nil, ErrSession
	case s != nil:
		cmd.Count = 1
		d, err = f.c.doInSession(ctx, s, cmd)
	default:
		d, err = f.c.Do(ctx, cmd)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch f.truncateUnknown = errors.Is(err, ErrUnknown); {
	case err == nil:
		f.observeOwnLocked(d)
		f.attemptedEnd, f.completeEnd = min(f.attemptedEnd, length), min(f.completeEnd, length)
	case d != nil && len(d.Files) > 0:
		f.observeLocked(d.Files[0])
	}
	return d, err
}

// behind reports whether the file has to catch up before it is written.
func (f *File) behind() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.truncateUnknown || f.attr.Unsettled() || f.attr.Truncations != f.truncations || f.mayTrimLocked()
}

// enter waits until the file can be written, and keeps it from catching up until leave is called.
func (f *File) enter(ctx context.Context) (leave func(), err error) {
	if err := f.CatchUp(ctx); err != nil {
		return nil, err
	}
	if err := f.gate.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	return func() { f.gate.Release(1) }, nil
}

// CatchUp finishes a truncation or a length recovery that the latest attributes show, and finds out which of this file's
// writes have survived a truncation.
func (f *File) CatchUp(ctx context.Context) error {
	if !f.behind() {
		return nil
	}
	if err := f.gate.Acquire(ctx, exclusiveWeight); err != nil {
		return err
	}
	defer f.gate.Release(exclusiveWeight)
	return f.catchUp(ctx)
}

// catchUp is CatchUp for a caller that holds the gate exclusively.
func (f *File) catchUp(parent context.Context) error {
	if !f.behind() {
		return nil
	}
	ctx, cancel := f.c.opContext(parent)
	defer cancel()
	for r := (retry{c: f.c}); f.behind(); {
		_, changed := f.c.router.Cluster()
		start := time.Now()
		err := f.step(ctx)
		if refusal, ok := errors.AsType[*wire.Refusal](err); ok && refusal.Code != wire.NotReady {
			return err
		}
		if errors.Is(err, ErrStale) || errors.Is(err, namespace.Stale) {
			return ErrStale
		}
		if r.spent += time.Since(start); err != nil {
			if err := r.backoff(ctx, changed, err); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *File) step(ctx context.Context) error {
	f.mu.Lock()
	a, unsure, trims, chunks := f.attr, f.truncateUnknown, f.mayTrimLocked() && f.attr.Truncations == f.truncations, slices.Sorted(maps.Keys(f.unreported))
	f.mu.Unlock()
	var measured wire.TrimResponse
	var err error
	switch {
	case unsure:
		a, err = f.c.Stat(ctx, f.id)
	case a.Unsettled():
		a, err = settle.Step(ctx, f.c, a)
	case trims:
		return f.trimExcess(ctx)
	default:
		if len(chunks) > 0 {
			r := namespace.Range{Start: f.span(chunks[0], 0, 0).Start, End: f.span(chunks[len(chunks)-1], 0, 1).End}
			measured, err = settle.Measure(ctx, f.c, &a, r)
			f.c.observeTime(measured.Time)
		}
		if err == nil {
			f.adopt(a.Truncations, measured.Written)
		}
		return err
	}
	if err == nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.truncateUnknown = false
		f.observeLocked(a)
	}
	return err
}

// adopt resumes after a truncation. The data that survived in the chunks that this File wrote must still be reported.
func (f *File) adopt(truncations uint64, written []namespace.Range) {
	f.mu.Lock()
	defer f.mu.Unlock()
	before := f.unreported
	f.truncations, f.unreported, f.end = truncations, nil, 0
	for _, r := range written {
		if index := uint32(r.Start / f.ChunkBytes()); before[index].end > 0 {
			f.addLocked(index, r.End-r.Start)
		}
	}
	f.completeEnd = min(f.completeEnd, f.end)
}
