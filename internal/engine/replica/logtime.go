package replica

import (
	"log/slog"
	"math"
	"sync/atomic"
	"time"
)

// logTime notices that a wrong clock has put the log's time ahead, so that Command.TimeMs stands still.
type logTime struct {
	ahead  atomic.Int64 // a time.Duration
	warned bool         // the loop's
}

// TimeAhead is how far Command.TimeMs is ahead of the ensemble's clock, after a clock was wrong.
func (r *Replica) TimeAhead() time.Duration { return time.Duration(r.logTime.ahead.Load()) }

// tick is called on the loop goroutine.
func (l *logTime) tick(aheadMs int64, log *slog.Logger) {
	ahead := duration(min(max(aheadMs, 0), math.MaxInt64/int64(time.Millisecond)))
	if ahead <= maxTimeAhead {
		ahead = 0
	}
	l.ahead.Store(int64(ahead))
	if ahead > 0 && !l.warned {
		log.Warn("the log's time is ahead of the clock, because a clock was or is wrong; "+
			"it stands still until the clock reaches it. Check the clocks; "+
			`"gopherwood cluster doctor" says what is affected`, "ahead", ahead.Round(time.Second))
	}
	l.warned = ahead > 0 || (l.warned && aheadMs > 0)
}
