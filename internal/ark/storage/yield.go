package storage

import (
	"sync"
	"sync/atomic"
	"time"
)

// yield slows a disk's moves while it serves clients, so that a copy is in progress only for a fraction of the time. It
// measures how long copies take. They take longer when they compete with clients for a disk, the network or a CPU, and
// the rate then falls further. Measuring the clients' latency instead would need to know what is usual for their load.
type yield struct {
	lastClient atomic.Int64 // Server.now of the last request

	mu             sync.Mutex
	bytes, seconds float64 // of recent copies, decaying
}

func (y *yield) noteClient(now int64) { y.lastClient.Store(now) }

// noteCopy records a completed copy. Small ones wait more than they work, so up to copiesAtOnce count as one.
func (y *yield) noteCopy(bytes int64, took time.Duration) {
	weight := min(max(float64(bytes)/fullCopyBytes, 1.0/copiesAtOnce), 1)
	y.mu.Lock()
	defer y.mu.Unlock()
	y.bytes, y.seconds = y.bytes*copyMemory+float64(bytes), y.seconds*copyMemory+took.Seconds()*weight
}

func (y *yield) hasClients(now int64) bool {
	last := y.lastClient.Load()
	return last != 0 && now-last <= clientsIdleAfter
}

// rate returns the bytes per second of one of a disk's streams, which is at most its limit.
func (y *yield) rate(now int64, s share, healing bool) float64 {
	if !y.hasClients(now) {
		return s.limit
	}
	y.mu.Lock()
	defer y.mu.Unlock()
	duty, floor := moveDuty, s.ofServer*moveFloor
	if healing {
		duty, floor = healDuty, s.ofServer*healFloor
	}
	switch {
	case y.bytes == 0:
		return s.ofServer * duty
	case y.seconds == 0:
		return s.limit
	}
	return min(s.limit, max(floor, y.bytes/y.seconds*duty/float64(s.streams)))
}
