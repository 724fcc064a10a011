package filecache

import (
	"context"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// placeTail reserves a range for the data from Handle.Append, and starts writing them there. Without such data it does
// nothing.
func (f *file) placeTail(ctx context.Context) error {
	_, err := f.commitTail(ctx, nil)
	return err
}

// commitTail is placeTail that first tries to write the data inline, together with set, unless that is nil. It reports
// whether that has succeeded, which leaves nothing to write back or report.
func (f *file) commitTail(ctx context.Context, set *namespace.Update) (bool, error) {
	f.mu.Lock()
	none := len(f.tail) == 0 && f.placing == 0
	f.mu.Unlock()
	if none {
		return false, nil
	}
	if err := f.appending.Acquire(ctx); err != nil {
		return false, err
	}
	f.mu.Lock()
	tail, end, failures := f.tail, f.dirty.end, f.failures
	f.tail, f.placing = nil, int64(len(tail))
	f.mu.Unlock()
	if len(tail) == 0 {
		f.appending.Unlock()
		return false, nil
	}
	var committed bool
	placed := make(chan struct{})
	go func() { // a range that has been reserved must be filled, even if the caller is interrupted
		defer close(placed)
		defer f.appending.Unlock()
		var at int64
		var err error
		committed, err = f.appendInline(tail, set)
		if !committed && err == nil {
			yield := func() error { return f.yield(failures) }
			at, err = f.core.Buffered().Reserve(f.c.ctx, end, int64(len(tail)), yield)
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		f.placing, f.guessed = 0, 0
		if err != nil {
			f.failLocked(err, f.endLocked())
		} else if !committed && f.failures == failures {
			f.dirty.putLocked(tail, at)
			f.dirty.sendAllLocked() // a truncation would void the range
		}
		f.edits.Add(1)
		f.c.dirty.Add(-int64(len(tail)))
		f.c.written.Signal()
	}()
	if err := concurrent.Await(ctx, placed); err != nil {
		return false, err
	}
	return committed, nil
}

// appendInline writes data at the end of a small file with one command, which fails if another host has moved the end.
func (f *file) appendInline(data []byte, set *namespace.Update) (done bool, err error) {
	f.mu.Lock()
	at := f.endLocked()
	if set == nil || f.c.pooled || f.dirty.bytes > 0 || f.loss != nil {
		f.mu.Unlock()
		return false, nil
	}
	f.guessed = at + int64(len(data))
	f.mu.Unlock()
	done, err = f.core.Buffered().WriteInline(f.c.ctx, chain.Change{Offset: at, Data: data}, set, wire.AtEnd)
	if !done {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.guessed = 0
	}
	return done, err
}

// yield reports the ranges reserved so far, so that another appender can proceed.
func (f *file) yield(failures uint64) error {
	err := f.flushAndComplete(f.c.ctx)
	f.mu.Lock()
	if f.failures != failures {
		err = f.failure
	}
	f.mu.Unlock()
	if err != nil || !f.core.Unreported() {
		return err
	}
	return f.core.Sync(f.c.ctx, nil)
}
