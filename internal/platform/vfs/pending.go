package vfs

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// pending is a set of outstanding operations. Times are durations since epoch.
type pending struct {
	epoch    time.Time
	progress atomic.Int64 // when the disk last completed an operation

	mu     sync.Mutex
	starts []time.Duration // ascending
}

// pendingOp is an outstanding operation.
type pendingOp struct {
	set   *pending
	start time.Duration
}

func (p *pending) begin() pendingOp {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Since(p.epoch)
	p.starts = append(p.starts, now)
	return pendingOp{p, now}
}

func (p *pending) noteProgress() { p.progress.Store(int64(time.Since(p.epoch))) }

func (p *pending) stalled() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.starts) == 0 {
		return 0
	}
	progress := time.Duration(p.progress.Load())
	now := time.Since(p.epoch)
	if age := now - p.starts[0]; age >= stuckAfter {
		return age
	}
	return now - max(p.starts[0], progress)
}

func (op pendingOp) end() {
	p := op.set
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.starts, op.start)
	p.starts = slices.Delete(p.starts, i, i+1)
}

// endWithProgress ends an operation that shows that the disk works.
func (op pendingOp) endWithProgress() {
	op.set.noteProgress()
	op.end()
}
