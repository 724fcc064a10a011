package slow

import "time"

// The clients.
const (
	writerTimeout = 30 * time.Second // also of new clients
	idleTimeout   = 10 * time.Second
	writePause    = 100 * time.Millisecond
	// writeInterval is the least time between the starts of a writer's writes. It absorbs the latency that a busy
	// machine adds, so that the counts depend on the fault and not on the load.
	writeInterval = 250 * time.Millisecond
)

// The fault narrow.
const (
	narrowMbits = 4         // per second, in each direction of a link
	largeValue  = 1_000_000 // bytes; ZooKeeper accepts requests of up to 1 MiB
	// New clients come in waves. The large writes commit in a cycle of several seconds, and one wave would measure only
	// where in that cycle it has arrived.
	narrowWaves = 5
	waveEvery   = 2 * time.Second
)

// Outages and the MTU black hole.
const (
	longestOutage  = 5 * time.Second
	outageEvery    = 15 * time.Second
	severalPackets = 3000 // bytes
)

// The herds. Each reply is just below the Java client's limit of 1 MiB.
const (
	readHerdSessions = 800
	herdValue        = 900_000 // bytes
	listHerdSessions = 400
	herdChildren     = 100_000
	herdTimeout      = 2 * time.Minute // long enough that a busy JVM does not time out by itself
	herdWindow       = 40 * time.Second
)

// The schedule of a cell, from the start of the fault.
const (
	killAt       = 5 * time.Second
	newClientsAt = 8 * time.Second
	// steadyWindow is how long to count under a fault that does not end.
	steadyWindow = 60 * time.Second
	// recoveryWindow is how long to count after a stall. A client learns in that time that its session has expired.
	recoveryWindow = 40 * time.Second
)

// The noise margins. Expired sessions, new clients and server exits have none.
const (
	// writeMarginPercent and writeMargin add up. The latter is the write that each writer has in flight at the end.
	writeMarginPercent = 15
	writeMargin        = 3
	disconnectMargin   = 1
	// waitMarginPercent and waitMargin add up. The Java client sleeps for up to 2 s between two attempts to connect.
	waitMarginPercent = 25
	waitMargin        = 2 * time.Second
)

const (
	// defaultParallel is how many ensembles run at once.
	defaultParallel = 12
	// maxStarting is how many of them start at once, which is when JVMs need the most CPU time.
	maxStarting = 3
	// startLimit is how long clients may take to get ready. A herd first creates its znodes.
	startLimit = 3 * time.Minute
	// warmUp is how long the clients work before the fault.
	warmUp = 2 * time.Second
)
