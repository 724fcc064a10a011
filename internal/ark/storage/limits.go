package storage

import (
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/storage/heartbeat"
)

// times are the targets' timeouts.
var times = chain.Times{Lease: leader.Times.Evict / 2, Resend: 500, SuccessorTimeout: 3000, Retention: 2 * 60_000}

// DefaultScrubRate is how many bytes per second the scrub reads from each disk, unless that is too slow for its size.
const DefaultScrubRate = 16 << 20

const (
	tick              = 50 * time.Millisecond // of targets
	heartbeatInterval = heartbeat.Interval
	trafficMemory     = 2000                   // milliseconds over which the traffic in a heartbeat is averaged
	remeasureAfter    = 500 * time.Millisecond // without a sync, after which a slow disk is probed

	capacityEvery = 100                    // the capacity is measured once per this many measurements of the free space
	paceStep      = 100 * time.Millisecond // the longest sleep of a rate-limited move, and how far it may run ahead of its rate
	minMoveBytes  = 4 << 10                // a smaller chunk counts as this size for that rate

	// While a disk serves clients, copies take this fraction of the time, but get at least that fraction of the move rate.
	moveDuty, moveFloor = 1.0 / 10, 1.0 / 32
	healDuty, healFloor = 1.0 / 2, 1.0 / 4
	clientsIdleAfter    = 1000    // milliseconds without a request
	fullCopyBytes       = 4 << 20 // see yield.noteCopy
	copyMemory          = 0.8     // the weight that earlier copies keep

	mountTimeout   = 20 * time.Second // how long startup waits for a disk to be mounted
	mountPollEvery = 250 * time.Millisecond

	fileCheckInterval = time.Second // see Server.watchFiles

	writeBytes    = 256 << 20 // of clients' data in flight to disks
	readBytes     = 256 << 20 // of data in flight to clients
	copiesAtOnce  = 8         // whole chunks in flight from a disk for resyncs, and as many for clients' writes
	copiesPerMove = 12        // in flight from all replicas of a chain
	maxDelegated  = 256       // copies; fewer than a connection may leave unanswered
	callTimeout   = 30 * time.Second
	purgesAtOnce  = 64 // chunks of one request that are being removed, or trimmed

	// A memory limit bounds writeBytes and readBytes to these fractions of it. A server also holds the writes that other
	// servers have admitted and forward to it, which are twice as many.
	writeShare, readShare = 16, 8

	relayBytes     = 256 << 10 // the smallest piece of a write that is relayed while the rest arrives
	restBytes      = 128 << 10 // that are left for the chain's message, so that it is a bulk request too
	maxPrefixes    = 4         // writes whose pieces a server holds
	prefixLifetime = 10 * time.Second

	batchTime = time.Second   // after which a batch of reads is answered with the pieces that are ready
	waveTime  = batchTime / 5 // a longer wave may miss the response
	firstWave = 8             // reads
	waveBytes = 1 << 20       // of a batch that are read from a disk at a time

	parkTime        = 2000            // milliseconds that a large write waits for its target's next lease
	transitWindow   = time.Second     // a transfer with progress this recently is in transit, not lost
	copyWait        = 2 * time.Second // how long the response to a copy waits for it to be written
	generationShift = 20              // of a disk's generation in reports; version 0.2.0 counts restarts of a target in the bits below

	hungAfter   = 2 * time.Second  // without progress, after which a disk leaves its chains, unless it is known to be slow
	hungAtStart = 10 * time.Second // the same at startup, if the server has another disk that works
	hungSyncs   = 3                // a slow disk may make no progress for this multiple of its recent sync time
	silentSyncs = 6                // the same for a successor, which may need several syncs in a row
	maxSyncTime = 10 * time.Second // caps the sync time for these two

	scrubPause       = 30 * time.Second   // the minimum pause before a pass
	scrubDuty        = 20                 // the pause as a multiple of the last pass's duration
	scrubEvery       = 7 * 24 * time.Hour // but a pass begins at least this often
	scrubPass        = 4 * 24 * time.Hour // that the pauses within a pass add up to at most, by default
	scrubRest        = 3                  // while a disk has clients, a pause as a multiple of the last read
	seekBytes        = 128 << 10          // a smaller chunk counts as this size for the scrub rate
	saveScrubEvery   = time.Minute
	maxPositionBytes = 4096

	repairEvery  = 250 * time.Millisecond // between checks for corrupt chunks
	retryRepair  = 5 * time.Second        // before retrying those without a source, if no chain has changed
	redialAfter  = 150 * time.Millisecond // a failed call to a source; longer than a link remembers a failed dial
	repairTries  = 3                      // retries for a chunk that is being written
	pauseWrites  = 500 * time.Millisecond // for how long each retry pauses writes to the chunk
	fetchTimeout = 5 * time.Second        // without progress

	listChunks   = 10_000                 // in a page of an inventory
	verifyChunks = 1000                   // if they are read
	verifyTime   = 500 * time.Millisecond // after which that page ends
	checksAtOnce = 2                      // such pages in progress on one disk
	expireEvery  = time.Hour              // between checks for expired quarantined chunks

	backupShare      = 10                      // backups of the metadata take up to this fraction of a disk
	roomyBytes       = 2 * leader.ReserveBytes // with less free space, a disk keeps only the required ones
	backupCheckEvery = time.Second
	backupListEvery  = 30 * time.Second
	backupAbandoned  = time.Minute // without a further piece, after which an incomplete one is deleted

	goneAfter       = 2 * time.Second // a server that was told to stop sends no more heartbeats by then
	twinCheckEvery  = 5 * time.Second // see twins.watch
	announceTimeout = time.Second     // see announceStranger
	quorumLogDelay  = 3 * time.Second // at startup, before logging that the metadata servers have no quorum
)

const (
	// accessFormat is the format of chunkstore.AccessFile.
	accessFormat = 1
	// maxAccessBytes bounds that file. It is enough for topology.MaxDenials with the longest names.
	maxAccessBytes = 64 << 20
)
