package server

import (
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/task"
)

// LogTime compares the stamps of writes with the clock. They differ only until the tree has reached tree.BaseLevel.
type LogTime struct {
	time   *task.Runner         // constant
	ahead  func() time.Duration // constant
	tickMs atomic.Int64         // the clock at the last tick; 0: there was none
}

// LogTime returns the server's comparison of the log's time with the clock.
func (s *Server) LogTime() *LogTime { return &s.logTime }

// Ahead is how far the stamps of new writes are ahead of the clock. It is 0 within the tolerance for skew, and once they
// are corrected.
func (l *LogTime) Ahead() time.Duration { return l.ahead() }

// NowMs is the clock that the leader would stamp, to within a tick.
func (l *LogTime) NowMs() int64 {
	if tickMs := l.tickMs.Load(); tickMs != 0 {
		return tickMs
	}
	return l.time.Now().UnixMilli()
}
