package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/meter"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

// Snapshot makes a snapshot of the present state, or of a later one, and waits until it is written.
func (r *Replica) Snapshot(ctx context.Context) error {
	index, started := uint64(0), false // the loop's: the index that the snapshot has to reach
	return r.poll(ctx, func() error {
		if r.node == nil {
			return errNotFormed
		}
		if r.published.loading.Load() {
			return errNotYet
		}
		if index == 0 {
			index, _ = r.node.Applied()
		}
		switch newest, writing, err := r.node.SnapshotStatus(); {
		case newest >= index:
			return nil
		case r.node.SnapshotAwaitsLog() && r.writer.noSpace.Load():
			return fmt.Errorf("replica: snapshot: the Raft log can't be written: %w", raftlog.ErrNoSpace)
		case r.files.gone.Load():
			return fmt.Errorf("replica: snapshot: the Raft log has been deleted: %w", fs.ErrNotExist)
		case writing: // one that was under way already is too old
			return errNotYet
		case started && err != nil:
			return err
		}
		started = true
		return cmp.Or(r.node.TakeSnapshot(), errNotYet)
	})
}

// errNotFormed says that there is no ensemble yet.
var errNotFormed = errors.New("replica: the ensemble is not bootstrapped yet")

// TakeSnapshot writes the snapshot beside the running loop.
func (h *host) TakeSnapshot(s *node.Snapshot) {
	r := (*Replica)(h)
	w := r.snapshotWriter()
	r.tasks.Go(func() {
		start := time.Now()
		var bytes int64
		var err error
		if b := r.cfg.Background; b != nil {
			err = b.Flush(r.ctx)
		}
		if err == nil {
			bytes, err = r.writeSnapshot(s, w)
		}
		switch {
		case err != nil:
		case r.database != nil:
			r.log.Debug("checkpoint written", "index", s.Meta.GetIndex())
		default:
			r.log.Info("snapshot written", "index", s.Meta.GetIndex(), "bytes", bytes, "took", time.Since(start).Round(time.Millisecond))
		}
		r.call(func() { r.node.SnapshotTaken(s, bytes, err) }, nil)
	})
}

func (r *Replica) writeSnapshot(s *node.Snapshot, w *snapshotWriter) (int64, error) {
	file, err := w.write(s, r.dir.Log.CreateSnapshot)
	if err != nil {
		return 0, err
	}
	return w.written, w.commit(file, s.Meta.GetIndex())
}

// SendSnapshot streams a snapshot file to a member.
func (h *host) SendSnapshot(m *pb.Message) {
	r := (*Replica)(h)
	r.sendSnapshot(m, func() (vfs.File, error) { return r.dir.Log.OpenSnapshotRaw(m.GetSnapshot().GetMetadata().GetIndex()) })
}

// sendSnapshot streams the file that open returns. Loop goroutine.
func (r *Replica) sendSnapshot(m *pb.Message, open func() (vfs.File, error)) {
	to, index := member.ID(m.GetTo()), m.GetSnapshot().GetMetadata().GetIndex()
	r.following.Snapshot(to, index)
	r.tasks.Go(func() {
		err := r.streamSnapshot(m, open)
		if err != nil && !errors.Is(err, peer.ErrSnapshotsBusy) { // then it only waits for its turn
			r.log.Warn("failed to send a snapshot to a member; will retry", "member", to.Number(), "index", index, "error", err)
			if r.database == nil { // otherwise the node postpones the next export itself
				// Raft repeats the transfer at the member's next response.
				concurrent.Sleep(r.ctx, snapshotResendTicks*r.cfg.Tick)
			}
		}
		r.call(func() {
			r.following.Sent(to, err == nil)
			r.node.SnapshotSent(to, index, err == nil)
			if _, refused := errors.AsType[*peer.SnapshotError](err); refused && r.database != nil {
				r.node.ExportRefused(to, err)
			}
		}, nil)
	})
}

func (r *Replica) streamSnapshot(m *pb.Message, open func() (vfs.File, error)) error {
	to, meta := member.ID(m.GetTo()), m.GetSnapshot().GetMetadata()
	f, err := open()
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return err
	}
	return r.transport.SendSnapshot(r.ctx, to.Server(), peer.SnapshotHeader{
		From: member.ID(m.GetFrom()), To: to, Index: meta.GetIndex(), Term: meta.GetTerm(), Size: size, Raft: m,
	}, io.NewSectionReader(f, 0, size), size, snapshotBytesPerSecond)
}

// Snapshot stores a snapshot that another member sends. It replaces log entries, so a disk error stops this member as
// it does in a log write. The leader sends the snapshot again after any other error, such as a full disk.
func (p *peerHandler) Snapshot(h peer.SnapshotHeader, src io.Reader) error {
	r := (*Replica)(p)
	err := p.receiveSnapshot(h, src)
	if errors.Is(err, syscall.EIO) {
		r.fatal(fmt.Errorf("replica: store the leader's snapshot: %w", err))
	}
	return err
}

// receiveSnapshot writes the file, and then lets raft know.
func (p *peerHandler) receiveSnapshot(h peer.SnapshotHeader, src io.Reader) error {
	r := (*Replica)(p)
	if ready, _ := ask(r.ctx, r, func() bool { return r.node != nil }); !ready || r.published.loading.Load() {
		return errors.New("this server is not ready for a snapshot")
	}
	if h.To != r.dir.ID.RaftID || h.Raft == nil || h.Raft.GetSnapshot().GetMetadata().GetIndex() != h.Index {
		return errors.New("the snapshot is for a raft id that this server no longer has")
	}
	file, err := r.dir.Log.ReceiveSnapshot(h.Index, h.Term)
	if err != nil {
		return err
	}
	if _, err := io.Copy(file, src); err != nil {
		return errors.Join(err, file.Abort())
	}
	if r.database != nil {
		r.database.receiving.Lock()
		defer r.database.receiving.Unlock()
	}
	if err := file.Commit(); err != nil {
		return err
	}
	r.log.Info("snapshot received", "index", h.Index, "bytes", h.Size, "from", h.From.Number())
	return r.poll(r.ctx, func() error {
		if r.node.SnapshotReceived(h.Raft) && r.database != nil {
			// The file is as large as the database, and no later snapshot would take its place.
			return r.dir.Log.DiscardSnapshot(h.Index)
		}
		return nil
	})
}

// Restore loads a snapshot into the state machine beside the running loop, which applies nothing meanwhile.
func (h *host) Restore(index uint64) {
	r := (*Replica)(h)
	r.publish()
	r.restore(index, func(state *node.State, bytes int64) {
		r.node.Restored(index, state, bytes)
		r.beginReplay(r.node.KnownCommit())
	})
}

// restore loads a snapshot in the background, and then calls done on the loop goroutine.
func (r *Replica) restore(index uint64, done func(state *node.State, bytes int64)) {
	r.callers.Go(func() {
		start := time.Now()
		state, bytes, err := r.loadSnapshot(index)
		if err != nil {
			if !r.stopping() {
				r.fatal(err)
			}
			return
		}
		r.log.Info("snapshot loaded", "index", index, "took", time.Since(start).Round(time.Millisecond))
		r.call(func() { done(state, bytes) }, nil)
	})
}

// loadSnapshot reads a snapshot file into the state machine and returns the replica's part and the payload's size.
func (r *Replica) loadSnapshot(index uint64) (*node.State, int64, error) {
	f, err := r.dir.Log.OpenSnapshot(index)
	if err != nil {
		return nil, 0, fmt.Errorf("replica: open snapshot %d: %w", index, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, 0, fmt.Errorf("replica: size of snapshot %d: %w", index, err)
	}
	f.Prefetch()
	r.progress.Begin(meter.Loading, 0, size)
	c := &countingReader{file: f, progress: &r.progress, stopping: r.stopping}
	var state *node.State
	if r.database != nil {
		state, err = r.database.install(c, f.Meta())
	} else {
		state, err = node.Load(c, r.machine)
	}
	if errors.Is(err, node.ErrCheckpoint) {
		err = fmt.Errorf("%w; %s is not Durable, so start the version that is, or start with an empty data directory if other members have the state", err, r.machine.sm.Name)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("replica: load snapshot %d: %w", index, err)
	}
	return state, c.n, nil
}

// countingReader also reports the progress, and ends a long Restore when the replica stops.
type countingReader struct {
	file     *raftlog.SnapshotReader
	progress *meter.ProgressTracker
	stopping func() bool
	n        int64
}

func (c *countingReader) Read(b []byte) (int, error) {
	if c.stopping() {
		return 0, ErrClosed
	}
	n, err := c.file.Read(b)
	c.progress.Loaded(c.file.Offset())
	c.n += int64(n)
	return n, err
}
