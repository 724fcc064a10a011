package meter

import (
	"slices"
	"sync/atomic"
	"time"
)

// BucketLimits are the longest durations that the buckets of a histogram count.
var BucketLimits = [...]time.Duration{
	100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond, time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond,
	10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second, 30 * time.Second,
}

// Recorder records a replica.Histogram. Any goroutine.
type Recorder struct {
	counts [len(BucketLimits) + 1]atomic.Uint64
	sumUs  atomic.Uint64
}

// Add records count events that took d each.
func (h *Recorder) Add(d time.Duration, count int) {
	i, _ := slices.BinarySearch(BucketLimits[:], d)
	h.counts[i].Add(uint64(count))
	h.sumUs.Add(uint64(d.Round(time.Microsecond).Microseconds()) * uint64(count))
}

// Read returns the number of events up to each of BucketLimits, followed by that of all, and the sum of their times.
func (h *Recorder) Read() (counts []uint64, seconds float64) {
	total := uint64(0)
	for i := range h.counts {
		total += h.counts[i].Load()
		counts = append(counts, total)
	}
	return counts, float64(h.sumUs.Load()) / 1e6
}

// Recorders records replica.Metrics.
type Recorders struct {
	Elections                      atomic.Uint64
	Command, Sync, LogWrite, Apply Recorder
}
