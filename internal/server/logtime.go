package server

import (
	"sync/atomic"
	"time"

	"gopherwood/internal/state/leadership"
	"gopherwood/internal/state/tree"
	"gopherwood/replica"
)

// LogTime corrects the stamps of writes. If a wrong clock has put the log's time ahead, all writes get that one stamp
// until the ensemble reaches tree.LevelClock. The leader requests the level only then, so that other ensembles can
// still be downgraded.
type LogTime struct {
	srv *Server // constant

	// atomic
	tickMs    atomic.Int64 // the clock at the last tick; 0: there was none
	corrected atomic.Bool  // the tree has reached the level
}

// LogTime returns the server's comparison of the log's time with the clock.
func (s *Server) LogTime() *LogTime { return &s.logTime }

// Ahead is how far the stamps of new writes are ahead of the clock. It is 0 within the tolerance for skew, and once they
// are corrected.
func (l *LogTime) Ahead() time.Duration {
	if l.corrected.Load() || !l.srv.ready.Load() {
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
	env := tree.Env{Index: c.Index, Term: c.Term, TimeMs: c.TimeMs, ClockMs: c.ClockMs, Origin: c.Origin}
	env.TimeMs = tree.Stamp(t, env)
	return env
}

// applied is called on the loop goroutine after each command. A leader that reacts here, and not at the next tick, proposes
// the level before the first session after a restart can write.
func (l *LogTime) applied(c *replica.Command, lead *leadership.Leader) {
	if c.ClockMs != 0 && c.TimeMs-c.ClockMs > maxLogAheadMs && l.srv.ready.Load() {
		lead.CorrectTime()
	}
}

// update is called under the tree's write lock after it has changed.
func (l *LogTime) update(t *tree.Tree) {
	if corrected := t.Level() >= tree.LevelClock; corrected != l.corrected.Load() {
		l.corrected.Store(corrected)
	}
}

// tick is called on the loop goroutine.
func (l *LogTime) tick(nowMs int64, lead *leadership.Leader) {
	if l.tickMs.Store(nowMs); l.Ahead() > 0 {
		lead.CorrectTime()
	}
}
