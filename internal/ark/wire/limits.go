package wire

import "time"

const (
	// MaxDataBytes is how many data a frame has at most: a whole chunk.
	MaxDataBytes = 16 << 20
	// MaxHeadBytes bounds a record: the largest is the fleet.
	MaxHeadBytes = 64 << 20
	// MaxHolds is how many inodes each list of [Holds] has.
	MaxHolds = 4096

	smallBytes = 64 << 10 // of data, up to which a request shares its connection with others
	copyBytes  = 16 << 10 // up to which data are copied to be sent with what is before and behind them
	lanes      = 4        // connections of a link for what has more
	underWay   = 512      // requests of a connection that are not answered
	queueBytes = 32 << 20 // of answers that a connection's other side has not taken: nothing more is read from it meanwhile
	readBytes  = 64 << 10 // that are read at a time
	writeBytes = 16 << 10 // that are written at a time where the kernel does not report progress
	stepBytes  = 4 << 10  // of data that have to come within the time stalled

	sampleEvery   = 100 * time.Millisecond  // the progress of requests in flight
	pingEvery     = 200 * time.Millisecond  // while a request has waited that long
	silenceLimit  = 2500 * time.Millisecond // without a sign of life, after which all requests of a link fail
	probeTime     = 600 * time.Millisecond  // the same for Link.Probe
	delayTrips    = 3                       // round trips in Link.Delay: connect, TLS handshake and request
	suspectTime   = 30 * time.Second        // for which a silent server is remembered
	maxQueueDelay = 15 * time.Second        // the most congestion that timeouts allow for
	reorderTime   = time.Second             // by which a healthy server may answer out of order
	blockedWrite  = 100 * time.Microsecond  // a faster write may only have filled a local buffer

	dialTimeout  = 30 * time.Second       // to a server that is alive on other connections
	dialPause    = 100 * time.Millisecond // after a connection could not be made, before the next attempt
	greetTimeout = 10 * time.Second
	stalled      = 10 * time.Second // after which a connection is given up whose other side takes nothing, or sends nothing in the middle of data
)
