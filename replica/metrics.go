package replica

import (
	"slices"
	"sync/atomic"
	"time"
)

// Metrics are a member's measurements since Start.
type Metrics struct {
	// Elections is in how many terms this member has known a leader, the first one included.
	Elections uint64
	// Staleness is what Replica.Staleness would return.
	Staleness time.Duration

	Command  Histogram // from Do or Propose on this member until it has applied the command; of commands proposed together, the first's time
	Sync     Histogram // of the calls of Replica.Sync that succeeded
	LogWrite Histogram // of the writes to the Raft log, each with its sync
	Apply    Histogram // of the state machine's batches
}

// Histogram is a distribution of durations, in Prometheus's form.
type Histogram struct {
	Buckets []Bucket // ascending
	Count   uint64
	Seconds float64 // their sum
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

// histogram records a Histogram. Any goroutine.
type histogram struct {
	counts [len(bucketLimits) + 1]atomic.Uint64
	sumUs  atomic.Uint64
}

func (h *histogram) add(d time.Duration, count int) {
	i, _ := slices.BinarySearch(bucketLimits[:], d)
	h.counts[i].Add(uint64(count))
	h.sumUs.Add(uint64(d.Round(time.Microsecond).Microseconds()) * uint64(count))
}

func (h *histogram) read() (out Histogram) {
	for i := range h.counts {
		if out.Count += h.counts[i].Load(); i < len(bucketLimits) {
			out.Buckets = append(out.Buckets, Bucket{bucketLimits[i], out.Count})
		}
	}
	out.Seconds = float64(h.sumUs.Load()) / 1e6
	return out
}

// meters records Metrics.
type meters struct {
	elections                      atomic.Uint64
	command, sync, logWrite, apply histogram
}

// Metrics returns the member's measurements. It never blocks. Package admin serves them to Prometheus.
func (r *Replica) Metrics() Metrics {
	m := &r.meters
	return Metrics{
		Elections: m.elections.Load(), Staleness: r.freshness.staleness(r.published.now()),
		Command: m.command.read(), Sync: m.sync.read(), LogWrite: m.logWrite.read(), Apply: m.apply.read(),
	}
}
