package replica

import (
	"errors"
	"io"
	"time"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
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
func (p *snapshotWriter) write(s *node.Snapshot) (*raftlog.SnapshotWriter, error) {
	defer s.Release()
	file, err := p.r.dir.log.CreateSnapshot(s.Meta)
	if err != nil {
		return nil, err
	}
	p.w, p.began = file, time.Now()
	if err := s.Write(p); err != nil {
		return nil, errors.Join(err, file.Abort())
	}
	return file, nil
}

func (p *snapshotWriter) Write(b []byte) (int, error) {
	switch {
	case p.r.stopping():
		return 0, ErrClosed
	case p.r.viewEpoch.Load() != p.epoch:
		return 0, errViewReplaced
	case p.wanted != nil && !p.wanted():
		return 0, errViewUnwanted
	}
	n, err := p.w.Write(b)
	p.written += int64(n)
	if p.step += n; p.step < snapshotStep || !p.paced || err != nil {
		return n, err
	}
	p.step = 0
	rest := min(snapshotSleep*time.Since(p.began), 100*time.Millisecond)
	if p.r.calm.Load() {
		rest = 0
	}
	select {
	case <-time.After(rest):
	case <-p.r.ctx.Done():
		return n, ErrClosed
	}
	p.began = time.Now()
	return n, nil
}
