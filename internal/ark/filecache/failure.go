package filecache

import (
	"context"
	"errors"
	"fmt"

	"gopherwood/internal/ark/client"
)

// loss is a failed write-back until the file has been cut back to the first byte that is lost. It is guarded by file.mu.
type loss struct {
	from int64         // the lowest offset of data that were given up
	done chan struct{} // closed when the file can be written again
}

// failLocked notes that data are lost, from an offset on. What has not been sent goes too: it would lie beyond the file's end.
func (f *file) failLocked(err error, from int64) {
	f.failures, f.failure = f.failures+1, err
	if errors.Is(err, client.ErrUnknown) {
		f.timeouts.Add(1)
	}
	if f.loss == nil {
		f.c.LoggerOf(f.id).Error("write-back failed; programs that have the file open get the error", "err", err)
		f.loss = &loss{from: from, done: make(chan struct{})}
		go f.cutBack(f.loss)
	}
	f.loss.from = min(f.loss.from, from, f.dirty.discardLocked())
	f.c.dirty.Add(-int64(len(f.tail)))
	f.tail = nil
	f.edits.Add(1)
}

// cutBack waits for what is on the wire, and then has the file end before the first gap.
func (f *file) cutBack(l *loss) {
	if f.appending.take(f.c.ctx) == nil {
		f.appending.give()
		_ = f.dirty.flush(f.c.ctx, 0, -1) // then the client is closed, and Discard fails too
	}
	f.mu.Lock()
	from := l.from
	f.mu.Unlock()
	_ = f.core.Buffered().Discard(from) // then the session is over, and the metadata servers do the same
	f.mu.Lock()
	defer f.mu.Unlock()
	f.loss = nil
	f.edits.Add(1)
	close(l.done)
}

// awaitCutBack waits until the file's length is final after a failure.
func (f *file) awaitCutBack(parent context.Context) error {
	f.mu.Lock()
	l := f.loss
	f.mu.Unlock()
	if l == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(parent, f.c.client.Timeout())
	defer cancel()
	if err := await(ctx, l.done); err != nil {
		return fmt.Errorf("%w: %w", client.ErrUnknown, err)
	}
	return nil
}

// complete writes back all that has been placed so far, and lets the next report cover it unless some is lost.
func (f *file) complete(ctx context.Context) error {
	f.mu.Lock()
	end, failures, intact := f.endLocked(), f.failures, f.loss == nil
	f.mu.Unlock()
	err := f.dirty.flush(ctx, 0, -1)
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil && intact && f.failures == failures {
		f.core.Buffered().Complete(end)
	}
	return err
}

// endLocked is the length with all that has been placed.
func (f *file) endLocked() int64 {
	end := max(f.core.Attr().Length, f.dirty.end)
	if f.loss != nil {
		return max(min(end, f.loss.from), f.core.Reported().Length)
	}
	return end
}
