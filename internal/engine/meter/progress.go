package meter

import (
	"fmt"
	"sync/atomic"
	"time"
)

// Phase is how far a start has come.
type Phase int32

// The phases of a start, in their order.
const (
	Forming Phase = iota
	Loading
	Replaying
	Running
)

// String names the phase.
func (p Phase) String() string {
	if p < Forming || p > Running {
		return fmt.Sprintf("Phase(%d)", int32(p))
	}
	return [...]string{"forming", "loading a snapshot", "replaying the log", "running"}[p]
}

// Progress is the public replica.Progress.
type Progress struct {
	Phase            Phase
	Done, Total      int64
	Elapsed, Left    time.Duration
	Loaded, Replayed time.Duration
	Commands         int64
}

// ProgressTracker is Progress as it is noted. Any goroutine reads it.
type ProgressTracker struct {
	phase       atomic.Int32
	done, total atomic.Int64
	from        atomic.Int64 // Done at the phase's beginning
	began       atomic.Int64 // nanoseconds since the Unix epoch

	loaded, replayed atomic.Int64 // nanoseconds
	commands         atomic.Int64
	started          atomic.Bool // it has been Running
}

// Begin enters a phase, in which done of total units are complete already.
func (p *ProgressTracker) Begin(phase Phase, done, total int64) {
	if Phase(p.phase.Load()) == Loading && !p.started.Load() {
		p.loaded.Store(time.Now().UnixNano() - p.began.Load())
	}
	p.done.Store(done)
	p.from.Store(done)
	p.total.Store(total)
	p.began.Store(time.Now().UnixNano())
	p.phase.Store(int32(phase))
}

// Loaded notes how far the snapshot file is read.
func (p *ProgressTracker) Loaded(bytes int64) { p.done.Store(bytes) }

// Progress says how far the start of this member has come. It may be called at any time, also while the loop is busy replaying.
func (p *ProgressTracker) Progress() Progress {
	now := Progress{Phase: Phase(p.phase.Load()), Loaded: time.Duration(p.loaded.Load())}
	switch now.Phase {
	case Forming:
		return now
	case Running:
		now.Replayed, now.Commands = time.Duration(p.replayed.Load()), p.commands.Load()
		return now
	}
	now.Done, now.Total = p.done.Load(), p.total.Load()
	now.Elapsed = time.Since(time.Unix(0, p.began.Load()))
	if made, left := now.Done-p.from.Load(), now.Total-now.Done; made > 0 && left > 0 {
		now.Left = time.Duration(float64(now.Elapsed) * float64(left) / float64(made))
	}
	now.Total, now.Done = now.Total-p.from.Load(), now.Done-p.from.Load()
	return now
}

// Replaying reports whether the log is being replayed.
func (p *ProgressTracker) Replaying() bool { return Phase(p.phase.Load()) == Replaying }

// Advance notes the index that the replay has reached. If that completes it, it returns true and its duration.
func (p *ProgressTracker) Advance(index uint64, commands func() uint64) (took time.Duration, complete bool) {
	p.done.Store(int64(index))
	if int64(index) < p.total.Load() {
		return 0, false
	}
	took = time.Since(time.Unix(0, p.began.Load()))
	if !p.started.Swap(true) {
		p.replayed.Store(int64(took))
		p.commands.Store(int64(commands()))
	}
	p.phase.Store(int32(Running))
	return took, true
}
