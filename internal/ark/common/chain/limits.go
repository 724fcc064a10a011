package chain

// Limits, well above normal use. A request beyond them is answered with [Busy], and the client retries.
const (
	maxWaiting   = 1024 // writes, and reads, that wait for a dirty chunk
	maxWriters   = 256  // clients whose last request a chunk records
	resyncWindow = 256  // chunks that a resync compares or copies at a time, on average
	pageChunks   = 256  // that a target asks its host for at a time
	rangeChunks  = 1024 // whose digest a resync compares at a time
	maxEarly     = 64   // messages that are buffered because they arrived early; the others are resent
)

// MaxPieces is the most ranges of a chunk that one write may change.
const MaxPieces = 256

// microseconds is the number of them in a millisecond. Cluster time is finer than the targets' clocks, so that
// consecutive removals, each of which advances a client's time by one unit, do not move it ahead of real time.
const microseconds = 1000
