package server

import (
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
)

// LogTime compares the stamps of writes with the clock. They differ only until the tree has reached tree.BaseLevel.
type LogTime struct {
	srv    *Server      // constant
	tickMs atomic.Int64 // the clock at the last tick; 0: there was none
}

// LogTime returns the server's comparison of the log's time with the clock.
func (s *Server) LogTime() *LogTime { return &s.logTime }

// Ahead is how far the stamps of new writes are ahead of the clock. It is 0 within the tolerance for skew, and once they
// are corrected.
func (l *LogTime) Ahead() time.Duration {
	if l.srv.level.reached.Load() || !l.srv.ready.Load() {
		return 0
	}
	return l.srv.rep.TimeAhead()
}

// NowMs is the clock that the leader would stamp, to within a tick.
func (l *LogTime) NowMs() int64 {
	if tickMs := l.tickMs.Load(); tickMs != 0 {
		return tickMs
	}
	return l.srv.clock().UnixMilli()
}

// envOf is the environment of a command, with the stamp that the tree gives it as TimeMs.
func envOf(t *tree.Tree, c *replica.Command) tree.Env {
	env := tree.Env{Index: c.Index, Term: c.Term, TimeMs: c.TimeMs, ClockMs: c.ClockMs, Origin: uint64(c.Origin)}
	env.TimeMs = tree.Stamp(t, env)
	return env
}
