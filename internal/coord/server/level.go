package server

import (
	"cmp"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
)

// A new tree is below tree.BaseLevel, and so are most that 0.5.0 has stored. A server raises it while it catches up, so
// that no request of its clients is applied at a lower level.

// raiseToBaseLevel proposes tree.BaseLevel. That needs no negotiation, because every member supports it.
func (s *Server) raiseToBaseLevel(w replica.Waiter) error {
	raise := tree.Command{Kind: tree.KindLevel, Level: tree.BaseLevel}
	return s.rep.TryPropose(raise.Append(nil), w)
}

// requireBaseLevel is for a caller that may be admitted before the server has caught up. What it proposes afterwards is
// applied at tree.BaseLevel, because the origin stream keeps its order.
func (s *Server) requireBaseLevel() error {
	if s.atBaseLevel.Load() {
		return nil
	}
	return s.raiseToBaseLevel(nil)
}

// LogTime compares the stamps of writes with the clock. They differ only until the tree has reached tree.BaseLevel.
type LogTime struct{ s *Server }

// LogTime returns the server's comparison of the log's time with the clock.
func (s *Server) LogTime() LogTime { return LogTime{s} }

// Ahead is how far the stamps of new writes are ahead of the clock. It is 0 within the tolerance for skew, and once they
// are corrected.
func (l LogTime) Ahead() time.Duration {
	if l.s.atBaseLevel.Load() || !l.s.Attached.Load() {
		return 0
	}
	return l.s.rep.TimeAhead()
}

// NowMs is the clock that the leader would stamp, as of the last tick.
func (l LogTime) NowMs() int64 { return cmp.Or(l.s.tickMs.Load(), l.s.Now().UnixMilli()) }
