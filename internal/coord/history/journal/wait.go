package journal

import "context"

// waiters are the callers of Wait. The Raft loop wakes only one of them, which wakes the others.
type waiters struct {
	after int64 // the lowest that any of them waits to see passed; guarded by holdings.mu
	first chan struct{}
	all   chan struct{}
}

// Wait returns once the journal has passed a zxid, is closed, or ctx ends.
func (j *Journal) Wait(ctx context.Context, after int64) {
	for w := j.held.await(after); w != nil; w = j.held.await(after) {
		select {
		case <-w.first:
			close(w.all)
		case <-w.all:
		case <-ctx.Done():
			return
		}
	}
}

// await returns nil if there is nothing to wait for.
func (h *holdings) await(after int64) *waiters {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed || h.tail != nil && h.tail.through > after {
		return nil
	}
	if h.waiters == nil {
		h.waiters = &waiters{after: after, first: make(chan struct{}, 1), all: make(chan struct{})}
	}
	h.waiters.after = min(h.waiters.after, after)
	return h.waiters
}

func (h *holdings) releaseWaitersLocked() {
	if h.waiters != nil {
		h.waiters.first <- struct{}{}
		h.waiters = nil
	}
}
