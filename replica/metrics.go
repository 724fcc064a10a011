package replica

import (
	"time"

	"gopherwood/internal/engine/meter"
)

// Phase is how far a start has come. It is an int32, whose method String names the phase.
type Phase = meter.Phase

// The phases of a start, in their order. A member that needs a snapshot from the leader later goes through Loading and Replaying
// again.
const (
	// Forming: the ensemble has not been found yet, and Status.Forming says what it waits for; or a member with an empty
	// directory waits for the leader's snapshot.
	Forming Phase = iota
	// Loading: a snapshot is being read into the state machine.
	Loading
	// Replaying: what the log holds after the snapshot is being applied.
	Replaying
	// Running: all that the log held at the start is applied; after a snapshot from the leader, all that was committed when that
	// was loaded.
	Running
)

// Progress says how far a start has come: how much of the present phase is done, and when it should be.
type Progress struct {
	Phase Phase
	// Done and Total are bytes of the snapshot file, or entries of the log. Entries that this member has but does not know to be committed wait
	// for a leader.
	Done, Total int64
	// Elapsed is how long the phase has taken, Left how long it should take from now on at the same speed; 0 while that can't be said.
	Elapsed, Left time.Duration

	// Loaded and Replayed are how long those phases first took, once they are over. Replaying includes the wait for a leader,
	// who knows what is committed of the log's end.
	Loaded, Replayed time.Duration
	// Commands is how many the log held after the snapshot; 0 before they are applied.
	Commands int64
}

// Progress says how far the start of this member has come. It may be called at any time, also while the loop is busy replaying.
func (r *Replica) Progress() Progress { return Progress(r.runtime().Progress()) }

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

// Metrics returns the member's measurements. It never blocks. Package admin serves them to Prometheus.
func (r *Replica) Metrics() Metrics {
	m, staleness := r.runtime().Meters()
	return Metrics{
		Elections: m.Elections.Load(), Staleness: staleness, Command: histogramOf(&m.Command),
		Sync: histogramOf(&m.Sync), LogWrite: histogramOf(&m.LogWrite), Apply: histogramOf(&m.Apply),
	}
}

func histogramOf(r *meter.Recorder) Histogram {
	counts, seconds := r.Read()
	h := Histogram{Count: counts[len(counts)-1], Seconds: seconds}
	for i, limit := range meter.BucketLimits {
		h.Buckets = append(h.Buckets, Bucket{limit, counts[i]})
	}
	return h
}
