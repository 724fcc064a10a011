package heartbeat

import "time"

// Interval is the time between heartbeats, unless leases have been extended.
const Interval = 60 * time.Millisecond

const (
	refreshMs = 2000 // between resends of reports in which only sizes and chunk versions have changed

	minGap        = 5 * time.Millisecond   // between heartbeats, when a chain has changed
	beatsPerLease = 8                      // the interval grows with the lease
	overdueAfter  = 100 * time.Millisecond // beyond twice the usual delay, after which the leader is searched for
	// maxInFlight bounds the unanswered heartbeats. The longest lease lasts little more than the longest supported
	// delay, so it needs beatsPerLease of them.
	maxInFlight = 2
	tripWindow  = 500 // milliseconds over which the delay is measured
)
