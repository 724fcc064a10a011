package replica

import (
	"fmt"
	"io"
	"sync/atomic"
	"time"
)

// Phase is how far a start has come.
type Phase int32

// The phases of a start, in their order. A member that needs a snapshot from the leader later goes through Loading and Replaying
// again.
const (
	// Forming: the ensemble has not been found yet, and Status.Forming says what it waits for; or a member with an empty
	// directory waits for the leader's snapshot.
	Forming Phase = iota
	// Loading: a snapshot is being read into the state machine.
	Loading
	// Replaying: what the log holds after the snapshot is being applied.
	Replaying
	// Running: all that the log held at the start is applied; after a snapshot from the leader, all that was committed when that
	// was loaded.
	Running
)

// String names the phase.
func (p Phase) String() string {
	switch p {
	case Forming:
		return "forming"
	case Loading:
		return "loading a snapshot"
	case Replaying:
		return "replaying the log"
	case Running:
		return "running"
	}
	return fmt.Sprintf("Phase(%d)", int32(p))
}

// Progress says how far a start has come: how much of the present phase is done, and when it should be.
type Progress struct {
	Phase Phase
	// Done and Total are bytes of the snapshot file, or entries of the log. Entries that this member has but does not know to be committed wait
	// for a leader.
	Done, Total int64
	// Elapsed is how long the phase has taken, Left how long it should take from now on at the same speed; 0 while that can't be said.
	Elapsed, Left time.Duration

	// Loaded and Replayed are how long those phases first took, once they are over. Replaying includes the wait for a leader,
	// who knows what is committed of the log's end.
	Loaded, Replayed time.Duration
	// Commands is how many the log held after the snapshot; 0 before they are applied.
	Commands int64
}

// progress is Progress as it is noted. Any goroutine reads it.
type progress struct {
	phase       atomic.Int32
	done, total atomic.Int64
	from        atomic.Int64 // Done at the phase's beginning
	began       atomic.Int64 // nanoseconds since the Unix epoch

	loaded, replayed atomic.Int64 // nanoseconds
	commands         atomic.Int64
	started          atomic.Bool // it has been Running
}

func (p *progress) begin(phase Phase, done, total int64) {
	if Phase(p.phase.Load()) == Loading && !p.started.Load() {
		p.loaded.Store(time.Now().UnixNano() - p.began.Load())
	}
	p.done.Store(done)
	p.from.Store(done)
	p.total.Store(total)
	p.began.Store(time.Now().UnixNano())
	p.phase.Store(int32(phase))
}

// replay begins the phase that ends at that index. Loop goroutine.
func (p *progress) replay(r *Replica, to uint64) {
	index, _ := r.node.Applied()
	p.begin(Replaying, int64(index), int64(max(index, to)))
	p.applied(r)
}

// applied notes, at the end of a batch, how far the replay is. Loop goroutine.
func (p *progress) applied(r *Replica) {
	if Phase(p.phase.Load()) != Replaying || r.node == nil {
		return
	}
	index := r.node.Finished()
	if p.done.Store(int64(index)); int64(index) >= p.total.Load() {
		took := time.Since(time.Unix(0, p.began.Load()))
		if !p.started.Swap(true) {
			p.replayed.Store(int64(took))
			p.commands.Store(int64(r.node.Status().Commands))
		}
		p.phase.Store(int32(Running))
		r.log.Info("log replay complete", "index", index, "took", took.Round(time.Millisecond))
	}
}

// read is a reader of a snapshot file's payload that notes how far the file is read.
func (p *progress) read(r io.Reader, file func() int64) io.Reader {
	return readerFunc(func(b []byte) (int, error) {
		n, err := r.Read(b)
		p.done.Store(file())
		return n, err
	})
}

type readerFunc func(b []byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// Progress says how far the start of this member has come. It may be called at any time, also while the loop is busy replaying.
func (r *Replica) Progress() Progress {
	p := &r.progress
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
