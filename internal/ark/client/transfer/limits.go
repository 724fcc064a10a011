package transfer

import "time"

const (
	// Files up to smallBytes cost round trips rather than bandwidth or memory, so more of them are copied at once.
	filesAtOnce      = 8
	smallFilesAtOnce = 64
	smallBytes       = 256 << 10

	// After a timeout the copy stops, unless a metadata server responds within probeTimeout. It also stops after
	// maxTimeouts, and two for each file in progress, with no data copied in between: then more than a few chains are
	// unavailable.
	probeTimeout = 2 * time.Second
	maxTimeouts  = 2 * filesAtOnce

	// The end of a stream is accepted after settleSteps pauses of settleStep; see settle.
	settleSteps = 10
	settleStep  = 5 * time.Millisecond

	streamBytes = 1 << 20 // read from a stream at a time
	holeBytes   = 4096    // an aligned block of so many zeros becomes a hole in a local file

	minGapBytes = 64 << 10 // a smaller hole is uploaded as zeros, which is faster than another write
)

// maxXattrBytes is Linux's limit for the value of an extended attribute, and for the list of their names.
const maxXattrBytes = 64 << 10
