package storage

import (
	"time"

	"gopherwood/internal/ark/chain"
	"gopherwood/internal/ark/masters"
)

// times are the targets' rules.
var times = chain.Times{Lease: masters.Times.Evict / 2, Resend: 500, Patience: 3000, Remember: 2 * 60_000}

// RetryTime is how long a client may repeat a request.
const RetryTime = time.Minute

// DefaultScrubRate is how many bytes a second the scrub reads from each disk.
const DefaultScrubRate = 16 << 20

const (
	tick        = 50 * time.Millisecond // of targets
	beatEvery   = 60 * time.Millisecond // reports to the master that leads
	beatGap     = 5 * time.Millisecond  // at least, when a chain has changed
	tripWindow  = 500                   // milliseconds over which their delay is measured
	beatsAtOnce = 40                    // that are not answered

	capacityEvery = 100                    // measurements of the free space, for one of the capacity
	paceStep      = 100 * time.Millisecond // for which a move sleeps at a time, and may run ahead of its rate
	minMoveBytes  = 4 << 10                // that a smaller chunk counts as for that rate

	mountPatience  = 20 * time.Second // for which a start waits for a disk to be mounted
	mountPollEvery = 250 * time.Millisecond

	lookForFilesEvery = time.Second // see deletedFiles

	writeBytes   = 256 << 20 // of clients' data that are on their way to disks
	readBytes    = 256 << 20 // of data that are on their way to clients
	copiesAtOnce = 8         // chunks that are on their way to other targets' disks, and as many with a client's write
	callTime     = 30 * time.Second
	purgesAtOnce = 64 // chunks of one request that are being removed, or trimmed

	parkTime    = 2000            // milliseconds that a large write waits for its target's next lease
	movedLately = time.Second     // data that have moved within it are in transit, not lost
	copyWait    = 2 * time.Second // for a copy to be written, before its sender may use the connection for others
	lifeShift   = 20              // of a disk's life in reports; version 0.2.0 counts restarts of a target in the bits below

	hungAfter   = 2 * time.Second  // without progress a disk leaves its chains, unless it is known to be slow
	hungAtStart = 10 * time.Second // and a server starts without it, if it has another disk that works
	hungSyncs   = 3                // times its recent sync time, for which a slow disk may make no progress
	silentSyncs = 6                // the same for the next target of a chain, which may need several syncs in a row
	maxSyncTime = 10 * time.Second // the most that these two allow for

	scrubPause       = 30 * time.Second   // before a pass, at least
	scrubDuty        = 20                 // and so many times as long as the last one took
	scrubEvery       = 7 * 24 * time.Hour // but a pass begins at least so often
	seekBytes        = 128 << 10          // that a smaller chunk counts as for the rate
	saveScrubEvery   = time.Minute
	maxPositionBytes = 4096

	repairEvery = 250 * time.Millisecond // corrupt chunks are looked for
	retryRepair = 5 * time.Second        // those without a source, if no chain has changed
	repairTries = 3                      // of a chunk that is being written
	pauseWrites = 500 * time.Millisecond // for each of these
	fetchTime   = 5 * time.Second        // without progress

	listChunks   = 10_000                 // in a page of an inventory
	verifyChunks = 1000                   // if they are read
	verifyTime   = 500 * time.Millisecond // after which that page ends
	checksAtOnce = 2                      // such pages of one disk
	expireEvery  = time.Hour              // quarantines are looked at

	goneAfter   = 2 * time.Second // a server that was told to stop says nothing more by then
	waitQuietly = 3 * time.Second // for the masters, at the start
)
