package chain

// Limits, above what programs bring. What is beyond them is answered with [Busy]: the client tries again.
const (
	maxWaiting = 1024 // writes, and reads, that wait for a chunk's present write
	maxWriters = 256  // clients whose last request a chunk knows
	copyWindow = 256  // chunks that a target sends at a time to one that is brought up to date
	maxEarly   = 64   // messages that came before something else, and are kept until then; the others come again
)

// MaxPieces is how many ranges of a chunk one write changes.
const MaxPieces = 256

// microseconds in a millisecond: the masters' time is finer than targets' clocks, so that one removal after the other
// moves a client less ahead than it takes.
const microseconds = 1000
