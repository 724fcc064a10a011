package replica

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/concurrent"
)

// snapshotWriter is what a view is written to. It fails once the result is of no use. If it is paced, it rests after each
// step for a multiple of the time that the step took, unless times are calm: a snapshot must not cost more than a part of a
// core.
type snapshotWriter struct {
	r      *Replica
	epoch  uint64 // Replica.viewEpoch when the view was taken
	paced  bool
	wanted func() bool // nil: always

	w       io.Writer
	began   time.Time
	step    int
	written int64

	mu        sync.Mutex // held while the file is committed
	spoiled   bool       // the view has written more after it had returned
	committed uint64     // index of the file; 0: there is none
}

var (
	errViewReplaced = errors.New("replica: a snapshot from the leader is replacing this state; try again")
	errViewUnwanted = errors.New("replica: nobody waits for this copy of the state any more")
)

func (r *Replica) snapshotWriter() *snapshotWriter {
	return &snapshotWriter{r: r, epoch: r.viewEpoch.Load(), paced: true}
}

// write returns a file with the snapshot's payload, for the caller to commit or detach. It closes the view if that is this
// goroutine's to do.
func (p *snapshotWriter) write(
	s *node.Snapshot, create func(*pb.SnapshotMetadata) (*raftlog.SnapshotWriter, error),
) (*raftlog.SnapshotWriter, error) {
	defer s.Release()
	file, err := create(s.Meta)
	if err != nil {
		return nil, err
	}
	p.w, p.began = file, time.Now()
	if err := s.Write(p); err != nil {
		return nil, errors.Join(err, file.Abort())
	}
	return file, nil
}

// writeView has the state machine's part written. An empty one may be right, but more often it is written by a goroutine that
// has not run yet.
func (p *snapshotWriter) writeView(v View) (int64, error) {
	before := p.written
	n, err := fsm.WriteChecked(p, p.spoil, v.WriteTo)
	if err == nil && p.written == before && !concurrent.Sleep(p.r.ctx, emptyViewTicks*p.r.cfg.Tick) {
		err = context.Cause(p.r.ctx)
	}
	return n, err
}

// commit makes the file count, unless it is known to be incomplete.
func (p *snapshotWriter) commit(file *raftlog.SnapshotWriter, index uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.spoiled {
		return errors.Join(fsm.ErrUsedAfterReturn, file.Abort())
	}
	err := file.Commit()
	if err == nil {
		p.committed = index
	}
	return err
}

// spoil stops the member, whose view has written after it had reported success. The file lacks that, so it is set aside before the
// log that it replaces is reused, and no other member gets it from here.
func (p *snapshotWriter) spoil() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.spoiled = true
	p.r.fatal(p.r.machine.failed("View.WriteTo", fsm.ErrUsedAfterReturn))
	if p.committed == 0 {
		return
	}
	if err := p.r.dir.Log.SetSnapshotAside(p.committed); err != nil {
		p.r.log.Error("a snapshot is incomplete and could not be set aside; move its file out of the data directory before the next start", "index", p.committed, "error", err)
	}
}

func (p *snapshotWriter) Write(b []byte) (int, error) {
	switch {
	case p.r.ctx.Err() != nil:
		return 0, ErrClosed
	case p.r.viewEpoch.Load() != p.epoch:
		return 0, errViewReplaced
	case p.wanted != nil && !p.wanted():
		return 0, errViewUnwanted
	}
	n, err := p.w.Write(b)
	p.written += int64(n)
	p.step += n
	if p.step < snapshotStep || !p.paced || err != nil {
		return n, err
	}
	p.step = 0
	rest := min(snapshotSleep*time.Since(p.began), 100*time.Millisecond)
	if p.r.calm.Load() {
		rest = 0
	}
	if !concurrent.Sleep(p.r.ctx, rest) {
		return n, ErrClosed
	}
	p.began = time.Now()
	return n, nil
}
