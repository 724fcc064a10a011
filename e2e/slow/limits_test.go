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
)

const (
	// defaultParallel is how many ensembles run at once.
	defaultParallel = 12
	// maxStarting is how many of them start at once, which is when JVMs need the most CPU time.
	maxStarting = 3
	// warmUp is how long the clients work before the fault.
	warmUp = 2 * time.Second
)
