package journal

import (
	"math"
	"slices"
	"time"

	"gopherwood/internal/coord/history/timeline"
)

// expiry decides what is too old. It does not believe a clock that has jumped far ahead until the clock has stayed there
// for a while, because deleting cannot be undone.
type expiry struct {
	seenMs  int64         // the clock at the last look; at first the newest stamp, if there is one
	seenAt  time.Duration // Options.Uptime then
	resumes time.Duration // the uptime from which the clock is believed again
}

// cutoffMs returns the time before which history is too old.
func (e *expiry) cutoffMs(o *Options, nowMs int64) int64 {
	uptime, patience := o.Uptime(), o.MaxAge/minSegments
	if jumpMs := nowMs - e.seenMs - (uptime - e.seenAt).Milliseconds(); jumpMs > max(patience, minJump).Milliseconds() {
		e.resumes = uptime + patience
		o.Log.Info("the clock is far ahead of the history's last time; old history is kept for a while, in case the clock is wrong", "for", patience)
	}
	if e.seenMs, e.seenAt = nowMs, uptime; uptime < e.resumes {
		return math.MinInt64
	}
	return nowMs - o.MaxAge.Milliseconds()
}

// noteFutureStamps bounds the time of the segments whose stamps are in the future: each is older than the next one, and
// than the moment at which it was seen.
func noteFutureStamps(segments []*segment, nowMs int64) {
	boundMs := nowMs
	for _, s := range slices.Backward(segments) {
		switch {
		case !timeline.StepsBack(s.untilMs, nowMs):
			s.boundMs, boundMs = 0, s.untilMs
		case s.boundMs == 0 || boundMs < s.boundMs:
			s.boundMs = boundMs
		}
	}
}
