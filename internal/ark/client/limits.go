package client

import (
	"time"
)

const (
	// Forever is the Config.Timeout of a client that waits out any outage.
	Forever = 100 * 365 * 24 * time.Hour
	// DialTime is how long Dial waits for a server.
	DialTime = 10 * time.Second

	// upgradeWait is how long servers of version 0.5.0 that have started on older data get to raise the level.
	upgradeWait = 30 * time.Second

	defaultTimeout = time.Minute
	dedupWindow    = time.Minute      // how long storage remembers applied writes
	maxAppendStall = 70 * time.Second // how long a dead appender can block others

	maxCommands = 64               // metadata commands in flight
	channels    = 1021             // chunk writes in flight; a prime, so that they spread evenly
	aliveEvery  = 10 * time.Second // a session ends after a minute of silence
	reportEvery = 5 * time.Second  // the client's traffic
	// pinEvery is the interval at which files are pinned that were open at the last look too. A removed file can be
	// pinned for 30 seconds, or for one while its space is needed.
	pinEvery = 200 * time.Millisecond
	pinLooks = 2
	// fullWait is how long a write is repeated that finds the disks full: the servers may just be learning of a removal.
	fullWait     = 400 * time.Millisecond
	longestLease = time.Minute // of a write that has been sent
	closeDelay   = 50 * time.Millisecond
	closeCommits = 8 // Close waits DialTime plus this many times the last command's latency
	sessionTries = 4 // expired sessions that one command tolerates

	busyRequests = 20 // commands per reportEvery at which a client looks for the leader
	findTime     = 500 * time.Millisecond

	maxTemps        = 64      // preallocated unnamed files
	exclusiveWeight = 1 << 30 // exceeds the number of writes that a file can have in flight

	minWindow    = 256 << 10       // bytes of bulk data in flight below which another transfer may always start
	windowTime   = 3 * time.Second // in which the data in flight should arrive
	stuckTime    = 2 * time.Second // without moving a byte, after which a transfer no longer counts as in flight
	windowGrowth = 8               // bytes by which a window grows at most for each byte delivered

	// MinStreamWindow is where a StreamWindow begins.
	MinStreamWindow   int64 = 16 << 20
	minStreamRound          = 100 * time.Millisecond // over which the throughput of a stream is measured
	maxStreamRound          = 2 * time.Second        // a window that lasts longer than this only fills queues
	streamGain              = 1.05                   // by which a doubled window must raise it
	streamWaitShare         = 10                     // a stream that waits for less of the time is limited by its user
	maxStreamFailures       = 5                      // the pause between probes doubles up to so many times

	pieceBytes      = 1 << 20 // large ranges are split into pieces, which any replica may serve
	minParallel     = 8       // requests of one call in flight; see Client.Parallelism
	maxParallel     = 256
	parallelPerDisk = 2
	copiesAtOnce    = 8  // chunks of a shared file that are being copied
	singlesAtOnce   = 32 // reads or lookups in flight, of those that can't be batched

	combineBytes    = 128 << 10        // the largest read that is combined with concurrent ones
	combinedBytes   = 3 * combineBytes // in one request; with more, the disk and the client would work in turns
	combinedLookups = 64               // in one request
	combineWait     = time.Millisecond // the longest that a request waits for others

	cachedNames    = 16 << 10             // in each of the two generations of Names
	removalStripes = 256                  // groups of directories in which Names counts removals
	leaseIdle      = 5 * time.Second      // after which an unused lease on names is released
	leaseBatchWait = 2 * time.Millisecond // between the commands that change those leases
	surelyAlive    = 30 * time.Second     // after a command that was answered; half of a session's timeout

	slowAttempts = 3               // an operation survives this many failed attempts, however slow
	readTry      = 2 * time.Second // without progress, before another replica is asked
	lastResort   = 1e6             // is added to the cost of a replica that is only to be tried after the others
	batchBonus   = 3               // divides the cost of a server for which a batch is being gathered
	firstWait    = 5 * time.Millisecond
	longWait     = 200 * time.Millisecond // between attempts, and between refreshes of the topology for all of them
	longestWait  = time.Second            // between attempts that have failed for several seconds
	writersWait  = 5 * time.Second        // for the files of a snapshot to be closed
	busyPause    = 10 * time.Millisecond  // before a command that has met namespace.Busy is repeated
	lockPoll     = 100 * time.Millisecond // maximum interval for polling a lock
)
