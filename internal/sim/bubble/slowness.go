package bubble

import (
	"fmt"
	"time"
)

// Slowness is a fault that loses nothing and breaks no connection. Exactly one of the durations is set.
type Slowness struct {
	Sync      time.Duration // added to every sync
	Stall     time.Duration // no sync completes for this long
	RoundTrip time.Duration // added between servers; clients keep their latency
}

// Slownesses are the degrees of slowness under which an ensemble has to keep serving.
var Slownesses = []Slowness{
	{Sync: 500 * time.Millisecond}, {Sync: 1500 * time.Millisecond}, {Sync: 5 * time.Second},
	{Stall: 13 * time.Second}, {Stall: time.Minute},
	{RoundTrip: 300 * time.Millisecond}, {RoundTrip: time.Second},
}

// String is for traces and test names.
func (s Slowness) String() string {
	switch {
	case s.Sync > 0:
		return fmt.Sprint("syncs of ", s.Sync)
	case s.Stall > 0:
		return fmt.Sprint("stall of ", s.Stall)
	}
	return fmt.Sprint("round trips of ", s.RoundTrip)
}

// Pace is the longest that a client may wait for a write or a new session, at a server that is not stalled.
func (s Slowness) Pace() time.Duration { return paceSlack + paceRounds*(s.Sync+s.RoundTrip) }

// FailoverPace is Pace if there is an election first.
func (s Slowness) FailoverPace() time.Duration { return failoverPaces * s.Pace() }

// Duration is how long the fault has to last for a missed Pace to show. A stall lasts longer, and ends by itself.
func (s Slowness) Duration() time.Duration {
	if s.Stall > 0 {
		return s.Stall / 2
	}
	return max(2*s.Pace(), minSlowTime)
}

// Inject slows down some hosts: their disks, or their links to all other servers.
func (s Slowness) Inject(n *Network, disks map[uint16]*SlowDisk) (undo func()) {
	undoLinks := n.SlowLinks(s.RoundTrip, func(a, b uint16) bool { return disks[a] != nil || disks[b] != nil })
	for _, d := range disks {
		d.extra.Add(int64(s.Sync))
		if s.Stall > 0 {
			d.stalledUntil.Store(time.Now().Add(s.Stall).UnixNano())
		}
	}
	return func() {
		undoLinks()
		for _, d := range disks {
			d.extra.Add(-int64(s.Sync))
		}
	}
}
