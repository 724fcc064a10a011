package history

import "time"

const (
	// defaultTimeout is Options.Timeout if that is zero.
	defaultTimeout = 30 * time.Second
	// dialTimeout bounds connecting, so that a dead machine delays failover by less than a request's timeout.
	dialTimeout = 5 * time.Second
	// idleTimeout is how long an unused connection stays open.
	idleTimeout = time.Minute
	// feedWait is how long a feed asks a server to wait for a change. A server that has lost its quorum is left after
	// that.
	feedWait = 10 * time.Second
	// minPause and maxPause bound the pause between attempts, which doubles.
	minPause, maxPause = 20 * time.Millisecond, 2 * time.Second

	// maxIntervalsShown bounds the older intervals that a GapError's text lists.
	maxIntervalsShown = 3

	// maxHeldBytes bounds the memory of one plan, diff or subtree, in which a znode counts as nodeOverhead, its path
	// and the values held for it. That is about four million small znodes.
	maxHeldBytes = 2<<30 - 1
	nodeOverhead = 400

	// walkReads bounds the reads that a walk of the live tree has in flight.
	walkReads = 64

	// maxDeletions is how many groups a Deletions keeps at least; it holds up to twice as many.
	maxDeletions = 100_000
	// maxDeletionPause is the longest pause between a session's deletes in a subtree that still counts as one deletion.
	maxDeletionPause = time.Minute
)

// Bounds of newcomers.
const (
	maxNewcomers = 100  // znodes below one parent
	maxSweeps    = 4096 // parents and sessions, and about as many znodes that a plan names
)
