package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/member"
)

// Snapshot makes a snapshot of the present state, or of a later one, and waits until it is written.
func (r *Replica) Snapshot(ctx context.Context) error {
	poll := time.NewTicker(r.cfg.Tick)
	defer poll.Stop()
	s := snapshotRequest{}
	for {
		var err error
		if s, err = ask(ctx, r, func() snapshotRequest { return r.advance(s) }); err != nil {
			return err
		}
		if s.done || s.err != nil {
			return s.err
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// snapshotRequest is how far a call of Snapshot is.
type snapshotRequest struct {
	index   uint64 // that the snapshot has to reach; 0 at first
	started bool
	done    bool
	err     error
}

// errNotFormed says that there is no ensemble yet.
var errNotFormed = errors.New("replica: the ensemble is not bootstrapped yet")

// advance starts a snapshot when none is being written, for one that was under way already is too old.
func (r *Replica) advance(s snapshotRequest) snapshotRequest {
	if r.node == nil {
		s.err = errNotFormed
		return s
	}
	if s.index == 0 {
		s.index, _ = r.node.Applied()
	}
	newest, writing, err := r.node.SnapshotStatus()
	switch {
	case newest >= s.index:
		s.done = true
	case writing:
	case s.started && err != nil:
		s.err = err
	default:
		s.started = true
		s.err = r.node.TakeSnapshot()
	}
	return s
}

// TakeSnapshot writes the snapshot beside the running loop, and slowly while that has work: it must not cost more than
// a part of a core.
func (h *host) TakeSnapshot(s *node.Snapshot) {
	r := (*Replica)(h)
	r.tasks.Add(1)
	go func() {
		defer r.tasks.Done()
		start := time.Now()
		bytes, err := r.writeSnapshot(s)
		if err == nil {
			r.log.Info("snapshot written", "index", s.Meta.GetIndex(), "bytes", bytes, "took", time.Since(start).Round(time.Millisecond))
		}
		r.call(func() { r.node.SnapshotTaken(s, bytes, err) }, nil)
	}()
}

func (r *Replica) writeSnapshot(s *node.Snapshot) (int64, error) {
	w, err := r.dir.log.CreateSnapshot(s.Meta)
	if err != nil {
		return 0, err
	}
	p := &pacedWriter{w: w, r: r, began: time.Now()}
	if err := s.Write(p); err != nil {
		return 0, errors.Join(err, w.Abort())
	}
	if err := w.Commit(); err != nil {
		return 0, err
	}
	return p.written, nil
}

// pacedWriter rests after each step for a multiple of the time that the step took, unless times are calm.
type pacedWriter struct {
	w       io.Writer
	r       *Replica
	began   time.Time
	step    int
	written int64
}

func (p *pacedWriter) Write(b []byte) (int, error) {
	n, err := p.w.Write(b)
	p.written += int64(n)
	if p.step += n; p.step < snapshotStep || err != nil {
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

// SendSnapshot streams a snapshot file to a member.
func (h *host) SendSnapshot(m *pb.Message) {
	r := (*Replica)(h)
	to, index := member.ID(m.GetTo()), m.GetSnapshot().GetMetadata().GetIndex()
	r.following.snapshot(to, index)
	r.tasks.Add(1)
	go func() {
		defer r.tasks.Done()
		err := r.streamSnapshot(m)
		if err != nil {
			r.log.Warn("failed to send a snapshot to a member; will retry", "member", to.Number(), "index", index, "error", err)
		}
		r.call(func() {
			r.following.sent(to, err == nil)
			r.node.SnapshotSent(to, index, err == nil)
		}, nil)
	}()
}

func (r *Replica) streamSnapshot(m *pb.Message) error {
	to, meta := member.ID(m.GetTo()), m.GetSnapshot().GetMetadata()
	f, size, err := r.dir.snapshotFile(meta.GetIndex())
	if err != nil {
		return err
	}
	defer f.Close()
	return r.transport.SendSnapshot(r.ctx, to.Server(), peer.SnapshotHeader{
		From: member.ID(m.GetFrom()), To: to, Index: meta.GetIndex(), Term: meta.GetTerm(), Size: size, Raft: m,
	}, io.NewSectionReader(f, 0, size), size, snapshotBytesPerSecond)
}

// Snapshot stores a snapshot file that another member sends, and then lets raft know.
func (p *peerHandler) Snapshot(h peer.SnapshotHeader, src io.Reader) error {
	r := (*Replica)(p)
	if h.To != r.dir.id.RaftID || h.Raft == nil || h.Raft.GetSnapshot().GetMetadata().GetIndex() != h.Index {
		return errors.New("the snapshot is for a raft id that this server no longer has")
	}
	ready := make(chan bool, 1)
	r.call(func() { ready <- r.node != nil }, func() { ready <- false })
	if !<-ready {
		return errors.New("this server is not ready for a snapshot")
	}
	if err := r.dir.receive(h.Index, h.Term, src); err != nil {
		return err
	}
	r.log.Info("snapshot received", "index", h.Index, "bytes", h.Size, "from", h.From.Number())
	r.call(func() { r.node.SnapshotReceived(h.Raft) }, nil)
	return nil
}

// Restore loads a snapshot into the state machine beside the running loop, which applies nothing meanwhile.
func (h *host) Restore(index uint64) {
	r := (*Replica)(h)
	r.tasks.Add(1)
	go func() {
		defer r.tasks.Done()
		start := time.Now()
		state, bytes, err := r.loadSnapshot(index)
		if err != nil {
			r.fatal(err)
			return
		}
		r.log.Info("snapshot loaded", "index", index, "took", time.Since(start).Round(time.Millisecond))
		r.call(func() { r.node.Restored(index, state, bytes) }, nil)
	}()
}

// loadSnapshot reads a snapshot file into the state machine and returns the replica's part and the payload's size.
func (r *Replica) loadSnapshot(index uint64) (*node.State, int64, error) {
	f, err := r.dir.log.OpenSnapshot(index)
	if err != nil {
		return nil, 0, fmt.Errorf("replica: open snapshot %d: %w", index, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, 0, fmt.Errorf("replica: size of snapshot %d: %w", index, err)
	}
	f.Prefetch()
	c := &countingReader{r: f}
	if Phase(r.progress.phase.Load()) == Forming { // the start's
		r.progress.begin(Loading, 0, size)
		c.r = r.progress.read(f, f.Offset)
	}
	state, err := node.Load(c, r.machine)
	if err == nil {
		_, err = io.Copy(io.Discard, c) // the end mark carries the check of the whole
	}
	if err != nil {
		return nil, 0, fmt.Errorf("replica: load snapshot %d: %w", index, err)
	}
	return state, c.n, nil
}

type countingReader struct {
	r io.Reader
	n int64
}

func (c *countingReader) Read(b []byte) (int, error) {
	n, err := c.r.Read(b)
	c.n += int64(n)
	return n, err
}
