package server

import (
	"errors"
	"time"

	"gopherwood/internal/platform/task"
)

// barrier is a Waiter of Replicator for a goroutine that may block.
type barrier struct {
	s    *Server
	done chan error
	zxid int64 // the tree's last when it was reached; valid once done has delivered nil
}

func newBarrier(s *Server) *barrier { return &barrier{s: s, done: make(chan error, 1)} }

// Done implements replica.Waiter. The zxid that other goroutines see is that of the last batch, and this one is not
// over.
func (b *barrier) Done(result any, err error) {
	if err == nil {
		if b.s.migration.Hold(b, result) {
			return
		}
		b.zxid = b.s.Tree.LastZxid()
	}
	task.Post(&b.s.Runner, b.done, err)
}

// awaitInHandshake waits for the outcome, and ends c if that takes longer than its handshake may.
func (b *barrier) awaitInHandshake(c *conn) error {
	if err, ok := task.Receive(&b.s.Runner, b.done, c.handshakeLimit); ok {
		return err
	}
	return c.refuse("the handshake timed out waiting for a quorum")
}

// ReadBarrier waits, like a client's sync, until s has applied every write that was acknowledged before the call. It
// must not be called on the loop goroutine.
func ReadBarrier(s *Server, timeout time.Duration) error {
	if !s.ServesWithin(s.cfg.ElectionGrace) {
		return errors.New("this server has no leader, or has not caught up with it")
	}
	b := newBarrier(s)
	s.migration.Barrier(0, b)
	switch err, ok := task.Receive(&s.Runner, b.done, timeout); {
	case ok:
		return err
	case s.migration.IsFollowing():
		return errors.New("timed out waiting for a quorum, or for the ZooKeeper ensemble that is being followed")
	}
	return errors.New("timed out waiting for a quorum")
}
