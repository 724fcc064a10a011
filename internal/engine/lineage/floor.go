package lineage

import "time"

const (
	// ZxidsPerMs is more transactions than any ensemble applies in a millisecond. A rebuilt ensemble's zxids derive
	// from the clock at this rate. They stay below 2^53, which JSON and Prometheus represent exactly, until 2109.
	ZxidsPerMs = 2048

	// termEra is more milliseconds than have passed since 1970, also until 2109.
	termEra = 1 << 42
	// termEraStart is fewer than those. A floor is compared with it, so that it gives the same high bits at any time.
	termEraStart = stampEpochMs
)

// Floor returns a value above all that a counter can have reached, if it was at last at the time then, and rises by
// less than perMs. then may be zero.
//
// It comes from the wall clock, because the state alone can't tell of earlier rebuilds: the same backup may be restored
// twice, or an older one after a newer one. The state decides only where it is ahead of the clock.
func Floor(last, perMs int64, then, now time.Time) int64 {
	clock, since := now.UnixMilli()*perMs, int64(0)
	if !then.IsZero() {
		since = max(0, now.Sub(then).Milliseconds()) * perMs
	}
	if last >= clock {
		since += 1 << 32 // the clock can't be trusted
	}
	return max(clock, last+since)
}

// TermFloor returns a term above floor, and above all that an ensemble can have reached which was in the term last at
// the time then.
//
// Its low bits are the clock in milliseconds. Its high bits change only to get above floor, and all later rebuilds keep
// them, so those are still in the order of the clock.
func TermFloor(last, floor uint64, then, now time.Time) uint64 {
	clock := uint64(max(0, now.UnixMilli()))
	low := clock
	if last%termEra >= clock { // a clock is wrong, or was at an earlier rebuild
		low = uint64(Floor(int64(last%termEra), 1, then, now))
	}
	above := floor/termEra*termEra + clock
	if floor%termEra >= termEraStart {
		above += termEra
	}
	return max(last/termEra*termEra+low, above, floor+1)
}
