package server

import (
	"io"
	"sync"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/zk"
)

// Snapshots of the state: the replica writes one now and then, takes one over if it is behind, and a restore replaces
// the state by one.

// snapshotTaken is the last snapshot that was written or taken over.
type snapshotTaken struct {
	zxid int64
	at   time.Time
}

// View implements replica.StateMachine.
func (s *Server) View() (replica.View, error) {
	defer s.lockViews()()
	s.history.Recording.Flush()
	v := s.memory.OpenView(s.Tree)
	return &notedView{View: v, s: s, taken: snapshotTaken{zxid: v.Zxid()}, ops: s.replay.ops.Load()}, nil
}

// lockViews locks out others that take a View, for the loop.
func (s *Server) lockViews() (unlock func()) {
	if s.loop.inBatch {
		return func() {}
	}
	s.Mu.Lock()
	return s.Mu.Unlock
}

// Restore implements replica.StateMachine: the state jumps to that of a snapshot. Watches cannot tell what happened in
// between, so the clients have to come back and arm them again.
func (s *Server) Restore(r io.Reader) error {
	clients, err := s.restore(r)
	if s.Attached.Load() {
		s.beginToCatchUp()
	}
	if clients > 0 {
		s.log.Warn("this server was lagging and installed a snapshot from the leader, so its clients must reconnect", "clients", clients)
	}
	return err
}

// restore is the part of Restore that locks readers out; a panic lets them in again. Before that the clients are cut
// off: a read that waits for the lock would show one the new state without the events of its watches, and the new zxid,
// so that setWatches would not tell it of them either. In a server that starts they have seen nothing yet, and wait.
func (s *Server) restore(r io.Reader) (clients int, err error) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	s.memory.AbandonViews() // or the old tree would stay beside the new one
	s.replies.reset()
	err = s.loadTree(r)
	if s.lastZxid() > 0 {
		clients = s.killAll("this server was lagging and installed a snapshot")
	}
	s.memory.Locks.Reset()
	s.treeChanged()
	s.history.Recording.Restored()
	s.replay.cover(s.replay.ops.Load())
	s.migration.StateChanged(true)
	if s.cfg.Changed != nil {
		s.cfg.Changed(zk.Root, true)
	}
	s.lastSnapshot.Store(&snapshotTaken{zxid: s.Tree.LastZxid(), at: s.Now()})
	return clients, err
}

// notedView is a View of the replica's that notes when it was written.
type notedView struct {
	*admission.View
	s       *Server
	taken   snapshotTaken
	ops     int64 // see replayGuard
	written bool  // by WriteTo, which has ended when Close is called
}

// WriteTo implements replica.View.
func (v *notedView) WriteTo(w io.Writer) (int64, error) {
	began := time.Now()
	n, err := v.View.WriteTo(w)
	if v.written = err == nil; v.written {
		v.s.history.Recording.Sync()
		v.s.stats.Snapshots.Add(1, time.Since(began))
	}
	return n, err
}

// Close implements replica.View.
func (v *notedView) Close() {
	unlock := v.s.lockViews()
	v.s.memory.CloseView(v.View)
	unlock()
	if v.written {
		v.s.replay.cover(v.ops)
		v.taken.at = time.Now()
		v.s.lastSnapshot.Store(&v.taken)
	}
}

// replaced is told that a restore has made another state of the tree. No watch here has seen what it brought, so all
// clients have to come back; those whose session is no more learn it then.
func (s *Server) replaced() {
	s.mu.Lock()
	clear(s.locals) // sessions of another history
	s.mu.Unlock()
	s.memory.Locks.Reset()
	s.replies.reset()
	s.lead.Restored()
	if s.cfg.Changed != nil {
		s.cfg.Changed(zk.Root, true)
	}
	if n := s.killAll("the state was replaced by a restore"); n > 0 {
		s.log.Warn("the state was replaced by a restore, so the clients must reconnect", "clients", n)
	}
}

// prefaultingReader is a snapshot's stream. It has the kernel map the memory that the tree is about to fill, on a
// goroutine of its own.
type prefaultingReader struct {
	io.Reader
	mapping sync.WaitGroup
}

// Prefault implements tree.Prefaulter. It first waits for the previous pieces, which the tree needs next.
func (r *prefaultingReader) Prefault(pieces [][]byte) {
	r.mapping.Wait()
	r.mapping.Go(func() { populate(pieces) })
}

// loadTree replaces the tree by a snapshot. The caller holds the tree's lock.
func (s *Server) loadTree(r io.Reader) error {
	if s.Runtime != nil { // a simulation has no goroutines but its own
		return s.Tree.Restore(r)
	}
	p := &prefaultingReader{Reader: r}
	defer p.mapping.Wait()
	return s.Tree.Restore(p)
}

var _ tree.Prefaulter = (*prefaultingReader)(nil)
