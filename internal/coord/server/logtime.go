package server

import (
	"cmp"
	"time"
)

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

// NowMs is the clock that the leader would stamp, to within a tick.
func (l LogTime) NowMs() int64 { return cmp.Or(l.s.tickMs.Load(), l.s.Now().UnixMilli()) }
