package filecache

import (
	"context"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/platform/concurrent"
)

// appendOrder keeps the parts of an append in order. The kernel splits a large asynchronous write, and sends all parts
// at once. Only their offsets tell the order, and those count from the length that the kernel assumes.
type appendOrder struct {
	changed concurrent.Event

	mu      sync.Mutex // guards the fields below
	busy    bool       // a part is being appended
	next    int64      // where the last part ended, as the kernel counts
	waiting []int64    // offsets
}

// AppendPart is Append for data that the caller expects at an offset. If that is beyond the end of the file, it waits for
// the parts in between, but not for long: another client may have truncated the file.
func (h *Handle) AppendPart(ctx context.Context, p []byte, expected int64) error {
	o := &h.f.order
	due := func() bool { return expected <= h.Attr().Length || h.failure() != nil }
	if err := o.enter(ctx, expected, due); err != nil {
		return err
	}
	defer o.leave(expected + int64(len(p)))
	return h.Append(ctx, p)
}

// enter waits until the part at off is next.
func (o *appendOrder) enter(ctx context.Context, off int64, due func() bool) error {
	o.mu.Lock()
	o.waiting = append(o.waiting, off)
	o.mu.Unlock()
	for late := false; ; {
		changed := o.changed.After()
		if o.take(off, late || due()) {
			return nil
		}
		select {
		case <-changed:
			late = false
		case <-time.After(partWait):
			late = true
		case <-ctx.Done():
			o.mu.Lock()
			defer o.mu.Unlock()
			o.removeLocked(off)
			return ctx.Err()
		}
	}
}

// take claims the next append for the part at off, and reports whether it succeeded.
func (o *appendOrder) take(off int64, due bool) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.busy || off != slices.Min(o.waiting) || !due && off != o.next {
		return false
	}
	o.busy = true
	o.removeLocked(off)
	return true
}

func (o *appendOrder) removeLocked(off int64) {
	i := slices.Index(o.waiting, off)
	o.waiting = slices.Delete(o.waiting, i, i+1)
}

func (o *appendOrder) leave(next int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.busy, o.next = false, next
	o.changed.Signal()
}

// reset follows a truncation, which gives the kernel a new length.
func (o *appendOrder) reset() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.next = 0
}
