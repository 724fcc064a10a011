package detector

// Times are in milliseconds.
const (
	// ObservationLife is how long an observation counts unless it is repeated.
	ObservationLife = 8000
	// SlowSync is the least duration of the syncs of a slow disk, and SlowRequest that of the requests to a slow
	// server.
	SlowSync, SlowRequest = 250, 100
	// MaxTestBytes bounds SpeedTest.Bytes.
	MaxTestBytes = 4 << 20
	// MaxComplaints bounds those of an observation.
	MaxComplaints = 1024

	maxObservers = 100_000 // further clients are ignored
	maxNamed     = 5       // observers in the description of a fault
	maxDoublings = 5       // of a backoff

	gapFactor = 3      // the patience, as a multiple of the usual gap between heartbeats
	gapMemory = 15_000 // a gap counts for once to twice this time

	// These are multiples of Times.Settle.
	returnGrace = 3  // after a server's return, for which complaints may still be about its absence
	stallMemory = 20 // for which a stall that has ended still shows which server is involved

	slowRatio = 5 // by which a slow server or disk is slower than the others

	slowAfter    = 5000      // for which the evidence must last
	slowHold     = 30_000    // the least time for which a slow server or disk is avoided
	idleRatio    = 4         // by which a server that readers avoid sends less than the others
	busyRatio    = 3         // a server is busy, not slow, if it transfers this fraction of the usual rate
	busyRate     = 1_000_000 // bytes per second, from which a long round trip may be due to load
	maxSlowVotes = 3         // servers whose complaints of slowness suffice in any cluster: all that probe it

	sameRound = 3000 // for which a rate is current; below slowAfter, so that a verdict needs later ones

	testFor      = 15_000 // from the last sign of slowness
	testMs       = 200    // that a transfer of a speed test should take on the slow link
	minTestBytes = 128 << 10
)
