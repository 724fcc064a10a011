package server

import (
	"errors"
	"time"

	"gopherwood/internal/platform/task"
)

// ReadBarrier waits, like a client's sync, until s has applied every write that was acknowledged before the call. It
// must not be called on the loop goroutine.
func ReadBarrier(s *Server, timeout time.Duration) error {
	if !s.ServesWithin(s.cfg.ElectionGrace) {
		return errors.New("this server has no leader, or has not caught up with it")
	}
	b := newBarrier(s)
	s.migration.Barrier(0, b)
	switch d, ok := task.Receive(&s.Runner, b.done, timeout); {
	case ok:
		return d.err
	case s.migration.IsFollowing():
		return errors.New("timed out waiting for a quorum, or for the ZooKeeper ensemble that is being followed")
	}
	return errors.New("timed out waiting for a quorum")
}

func newBarrier(s *Server) *barrier { return &barrier{s: s, done: make(chan barrierDone, 1)} }
