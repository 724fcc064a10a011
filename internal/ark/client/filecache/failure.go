package filecache

import (
	"context"
	"errors"
	"fmt"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/platform/concurrent"
)

// loss tracks a failed write-back until the file has been truncated at the first lost byte. It is guarded by file.mu.
type loss struct {
	from int64         // the lowest offset of lost data
	done chan struct{} // closed when the file can be written again
}

// failLocked records that the data from an offset on is lost. Unsent data is dropped too: it would lie beyond the
// file's end.
func (f *file) failLocked(err error, from int64) {
	f.failures, f.failure = f.failures+1, err
	if errors.Is(err, client.ErrUnknown) {
		f.timeouts.Add(1)
	}
	if f.loss == nil {
		f.c.LoggerOf(f.id).Error("write-back failed; programs that have the file open get the error", "err", err)
		f.loss = &loss{from: from, done: make(chan struct{})}
		go f.trimLoss(f.loss)
	}
	f.loss.from = min(f.loss.from, from, f.dirty.discardLocked())
	f.c.dirty.Add(-int64(len(f.tail)))
	f.tail = nil
	f.edits.Add(1)
}

// trimLoss waits for the writes in flight, and then truncates the file before the first gap.
func (f *file) trimLoss(l *loss) {
	if f.appending.Acquire(f.c.ctx) == nil {
		f.appending.Unlock()
		_ = f.dirty.flush(f.c.ctx, 0, -1) // fails only if the client is closed, and then Discard fails too
	}
	f.mu.Lock()
	from := l.from
	f.mu.Unlock()
	if !f.core.IsTemp() { // that is never published
		_ = f.core.Buffered().Discard(from) // fails only if the session has ended, and then the metadata servers trim
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.loss = nil
	f.edits.Add(1)
	close(l.done)
}

// awaitTrim waits until the file's length is final after a failure.
func (f *file) awaitTrim(parent context.Context) error {
	f.mu.Lock()
	l := f.loss
	f.mu.Unlock()
	if l == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(parent, f.c.client.Timeout())
	defer cancel()
	if err := concurrent.Await(ctx, l.done); err != nil {
		return fmt.Errorf("%w: %w", client.ErrUnknown, err)
	}
	return nil
}

// flushAndComplete writes back all data that has an offset, and lets the next report cover it unless some is lost.
func (f *file) flushAndComplete(ctx context.Context) error {
	f.mu.Lock()
	end, failures := f.endLocked(), f.failures
	intact := f.loss == nil && (!f.c.pooled || failures == 0) // a Buffer never resumes
	f.mu.Unlock()
	err := f.dirty.flush(ctx, 0, -1)
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil && intact && f.failures == failures {
		f.core.Buffered().Complete(end)
	}
	return err
}

// endLocked returns the length, including all dirty data that has an offset.
func (f *file) endLocked() int64 {
	end := max(f.core.Attr().Length, f.dirty.end)
	if f.loss != nil {
		return max(min(end, f.loss.from), f.core.Reported().Length)
	}
	return end
}
