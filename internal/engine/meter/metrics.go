package meter

import (
	"slices"
	"sync/atomic"
	"time"
)

// Metrics is the public replica.Metrics.
type Metrics struct {
	Elections uint64
	Staleness time.Duration
	Command   Histogram
	Sync      Histogram
	LogWrite  Histogram
	Apply     Histogram
}

// Histogram is the public replica.Histogram.
type Histogram struct {
	Buckets []Bucket
	Count   uint64
	Seconds float64
}

// Bucket counts the durations up to and including Limit.
type Bucket struct {
	Limit time.Duration
	Count uint64
}

var bucketLimits = [...]time.Duration{
	100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond, time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond,
	10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second, 30 * time.Second,
}

// Recorder records a Histogram. Any goroutine.
type Recorder struct {
	counts [len(bucketLimits) + 1]atomic.Uint64
	sumUs  atomic.Uint64
}

// Add records count events that took d each.
func (h *Recorder) Add(d time.Duration, count int) {
	i, _ := slices.BinarySearch(bucketLimits[:], d)
	h.counts[i].Add(uint64(count))
	h.sumUs.Add(uint64(d.Round(time.Microsecond).Microseconds()) * uint64(count))
}

func (h *Recorder) Read() (out Histogram) {
	for i := range h.counts {
		out.Count += h.counts[i].Load()
		if i < len(bucketLimits) {
			out.Buckets = append(out.Buckets, Bucket{bucketLimits[i], out.Count})
		}
	}
	out.Seconds = float64(h.sumUs.Load()) / 1e6
	return out
}

// Recorders records Metrics.
type Recorders struct {
	Elections                      atomic.Uint64
	Command, Sync, LogWrite, Apply Recorder
}
