package routing

import "time"

const (
	attemptTimeout    = 2 * time.Second // without progress, before a request to a metadata server is given up; doubles each time
	maxAttemptTimeout = 30 * time.Second
	callHedge         = 500 * time.Millisecond // without progress, before the other metadata servers are asked as well
	leadHedge         = 100 * time.Millisecond // the same for the leader: well within a lease, and followers refuse cheaply
	minBackoff        = 20 * time.Millisecond  // after all metadata servers have been tried; doubles each time
	maxBackoff        = 500 * time.Millisecond // limit of that backoff
	leadBackoff       = 200 * time.Millisecond // the same for the leader, which must be found well within a failover
	maxHedges         = 4                      // requests of a process for which other metadata servers are being asked
	pollTime          = 10 * time.Second       // after which a metadata server responds although the topology is unchanged
)

// The choice of a metadata server for a read.
const (
	spreadAfter = 5 * time.Millisecond // the average duration from which reads go to all of them
	spreadPause = 5 * time.Second      // for which one is left out after a failed connection
)

// The estimates of Speeds.
const (
	requestBytes = 32 << 10 // a request costs as much as transferring so many bytes
	slowFactor   = 2        // by which a slow request exceeds the usual time
	// An estimate is trusted for this multiple of the last request's duration, doubled for each slow request in a row.
	trustFactor        = 4
	minTrust, maxTrust = time.Second, time.Minute
	recentSpeed        = 30 * time.Second // for which an estimate counts toward the usual speed

	sameRound = 3 * time.Second // within which the measurements of several servers count as simultaneous

	hedgeFactor = 3                      // a read is late after this multiple of the time that other servers would need
	minHedge    = 200 * time.Millisecond // and no sooner than this
	hedgeEvery  = 20                     // completed reads earn one hedge
	hedgeBurst  = 8                      // hedges that can be saved up
)

// The observations of a Router.
const (
	observeEvery = 500 * time.Millisecond // between looks at the links
	repeatEvery  = 3 * time.Second        // between repeats of an observation; well below detector.ObservationLife
	eagerTime    = 15 * time.Second       // after a change, it is repeated at every other look: the leader may change

	neighbors         = 3                       // servers that each server probes
	probeEvery        = time.Second             // between pings
	redialEvery       = 2                       // every so many probes also use a new connection
	redialTime        = 1500 * time.Millisecond // for that, beyond the round trips; it allows for one lost SYN
	redialTries       = 2                       // of those that must fail in a row
	keptTrips         = 3                       // round trips, of which the shortest counts
	testTimeout       = 5 * time.Second         // for a speed test
	testRest          = 8                       // the pause after it, as a multiple of its duration
	suspectWait       = 2 * time.Second         // of a request, after which its server is probed
	doubtEvery        = 4 * time.Second         // at most, so that an overload causes few probes
	failedWriteMemory = 15 * time.Second        // longer than the time between two attempts of a write
	waitLogAfter      = 5 * time.Second
	waitLogPause      = 30 * time.Second // between log lines about the same wait
)
