package replica

import (
	"math"
	"sync/atomic"
	"time"

	"gopherwood/internal/engine/node"
)

// freshness is the time as of which the local state is known to be complete. Times count from published.base. Any goroutine.
type freshness struct {
	asOf  atomic.Int64 // plus one; 0: it never was
	asked atomic.Int64 // when Staleness was last called, plus one; 0: never

	lease   atomic.Pointer[time.Time] // until when the state has every commit; nil while the loop is at work
	next    atomic.Pointer[syncRound] // the round that calls of Sync join
	started []*syncRound              // oldest first; only for the loop goroutine, like ticket
	ticket  uint64                    // of the last round that was started
}

// maxSyncRounds bounds the rounds that wait for a quorum or the state machine. Later calls of Sync share the next one.
const maxSyncRounds = 1024

// A syncRound answers the calls of Sync that joined it before it started. One that gives up leaves nothing behind.
type syncRound struct {
	wanted atomic.Bool
	done   chan struct{}
}

// startRound starts the next round if a call waits for it, and returns the highest ticket. Loop goroutine.
func (f *freshness) startRound() uint64 {
	if f.next.Load().wanted.Load() && len(f.started) < maxSyncRounds {
		f.started = append(f.started, f.next.Swap(&syncRound{done: make(chan struct{})}))
		f.ticket++
	}
	return f.ticket
}

// update takes what the node knows after a Flush, whose clocks were read at now. Loop goroutine.
func (f *freshness) update(n *node.Node, now time.Time) {
	if left := n.LeaseLeftMs(); left > 0 && n.Finished() >= n.KnownCommit() {
		f.lease.Store(new(now.Add(duration(left - 1)))) // the node's clock is rounded down
	}
	monoMs, ticket, known := n.FreshAsOf()
	if !known {
		return
	}
	f.advance(duration(monoMs))
	for f.ticket-uint64(len(f.started)) < ticket {
		close(f.started[0].done)
		f.started = f.started[1:]
	}
}

// leaseLeft returns for how long the state is complete without a message. The wall clock also counts a suspension.
func (f *freshness) leaseLeft() time.Duration {
	until := f.lease.Load()
	if until == nil {
		return 0
	}
	now := time.Now()
	return min(until.Sub(now), until.Round(0).Sub(now))
}

func (f *freshness) advance(to time.Duration) {
	for was := f.asOf.Load(); was <= int64(to) && !f.asOf.CompareAndSwap(was, int64(to)+1); was = f.asOf.Load() {
	}
}

func (f *freshness) staleness(now time.Duration) time.Duration {
	if asOf := f.asOf.Load(); asOf != 0 {
		return max(0, now-time.Duration(asOf-1))
	}
	return math.MaxInt64
}

// interval is how often the leader is asked. An idle ensemble whose users don't care stays quiet.
func (f *freshness) interval(cfg *Config, now time.Duration) time.Duration {
	if asked := f.asked.Load(); asked != 0 && now-time.Duration(asked) < stalenessWatchedFor {
		return maxHeartbeatTicks * cfg.Tick
	}
	return stalenessIdleTicks * cfg.Tick
}

// Staleness is how far behind this member's state may be: a read that begins after the call sees every command that was
// acknowledged anywhere longer ago than that.
func (r *Replica) Staleness() time.Duration {
	now := r.published.now()
	if asked := r.freshness.asked.Load(); asked == 0 || now-time.Duration(asked) > time.Second { // rarely: readers share the cache line
		r.freshness.asked.Store(int64(now) + 1)
	}
	return r.freshness.staleness(now)
}
