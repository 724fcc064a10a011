package client

import (
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/concurrent"
)

// window limits a client's bulk data in flight in one direction to what the network delivers in windowTime. On a slow
// link transfers then run one at a time, instead of starving each other and the metadata requests. Transfers start in
// order, whenever inFlight < limit. The zero value is ready for use.
type window struct {
	progress wire.Progress // of any transfer

	mu        sync.Mutex
	extra     int64 // limit = minWindow + extra, in bytes
	inFlight  int64
	delivered int64 // bytes, ever
	queue     []*permit
}

// permit is a transfer's share of a window.
type permit struct {
	bytes     int64 // 0 once they no longer count as in flight
	released  bool
	watch     *time.Timer
	granted   chan struct{}
	start     time.Time // zero while it is queued
	delivered int64     // window.delivered at start
}

// acquire waits until n bytes may be transferred. Small transfers share one connection per server and need no permit:
// they get nil.
func (w *window) acquire(ctx *wire.IdleContext, n int) (*permit, error) {
	if !wire.IsBulk(n) {
		return nil, nil
	}
	p := &permit{bytes: int64(n), granted: make(chan struct{})}
	w.mu.Lock()
	w.queue = append(w.queue, p)
	w.grantLocked()
	w.mu.Unlock()
	if err := w.await(ctx, p.granted); err != nil {
		w.release(p, 0)
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	p.watch = time.AfterFunc(windowTime, func() { w.skipIfStuck(ctx, p) })
	ctx.WhenSent(func() { w.release(p, n) }) // the rest of the chain does not use the client's link
	return p, nil
}

// skipIfStuck stops counting a transfer that waits for a server instead of using the network, so that one unavailable
// chain does not hold up the others.
func (w *window) skipIfStuck(ctx *wire.IdleContext, p *permit) {
	moving := ctx.MovedWithin(stuckTime)
	w.mu.Lock()
	defer w.mu.Unlock()
	if moving && p.bytes > 0 {
		p.watch.Reset(stuckTime)
		return
	}
	w.inFlight, p.bytes = w.inFlight-p.bytes, 0
	w.grantLocked()
}

// await receives from a channel. Meanwhile the progress of the window's transfers counts as that of ctx.
func (w *window) await(ctx *wire.IdleContext, ready <-chan struct{}) error {
	select {
	case <-ready:
		return nil
	default:
	}
	ctx.QueueBehind(&w.progress)
	defer ctx.QueueBehind(nil)
	return concurrent.Await(ctx, ready)
}

// release ends a transfer that has delivered n bytes, and adapts the limit to the throughput during it. Only
// the first call counts.
func (w *window) release(p *permit, n int) {
	if n > 0 {
		w.progress.Mark()
	}
	if p == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.released {
		return
	}
	if p.released = true; p.start.IsZero() {
		w.queue = slices.DeleteFunc(w.queue, func(q *permit) bool { return q == p })
		return
	}
	if p.watch != nil {
		p.watch.Stop()
	}
	w.inFlight, p.bytes = w.inFlight-p.bytes, 0
	w.delivered += int64(n)
	took := max(time.Since(p.start), time.Millisecond)
	fits := int64(float64(w.delivered-p.delivered)*float64(windowTime)/float64(took)) - minWindow
	if took > windowTime {
		w.extra = max(0, min(w.extra, fits))
	} else {
		w.extra = max(w.extra, min(fits, w.extra+windowGrowth*int64(n)))
	}
	w.grantLocked()
}

func (w *window) grantLocked() {
	for len(w.queue) > 0 && w.inFlight < minWindow+w.extra {
		p := w.queue[0]
		w.queue = w.queue[1:]
		w.inFlight += p.bytes
		p.start, p.delivered = time.Now(), w.delivered
		close(p.granted)
	}
}
