package lineage

import "time"

// The rates at which the counters of a rebuilt ensemble derive from the clock. No ensemble reaches them. Zxids stay
// below 2^53, which JSON and Prometheus represent exactly, until 2109.
const (
	ZxidsPerMs = 2048
	TermsPerMs = 1
)

// Floor returns a value above all that an ensemble can have reached whose counter was at last at the time then, which
// may be zero.
//
// It comes from the wall clock, because the state alone can't tell of earlier rebuilds: the same backup may be restored
// twice, or an older one after a newer one. The state decides only where it is ahead of the clock.
func Floor(last, perMs int64, then, now time.Time) int64 {
	clock := now.UnixMilli() * perMs
	switch elapsed := now.Sub(then).Milliseconds(); {
	case then.IsZero() && last < clock:
		return clock
	case then.IsZero() || elapsed < -clockSlackMs: // the clock can't be trusted
		return max(clock, last+1<<32)
	default:
		return max(clock, last+max(elapsed, 0)*perMs)
	}
}
