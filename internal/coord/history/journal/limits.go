package journal

import "time"

// DirName is the name of the journal's directory inside a data directory.
const DirName = "history"

// Defaults of Options.
const (
	DefaultMaxAge   = 7 * 24 * time.Hour
	DefaultMaxBytes = 1 << 30
	DefaultMinFree  = 1 << 30
)

// Bounds of the writer.
const (
	blockBytes      = 256 << 10 // of records in a block, unless one batch has more
	blockValueBytes = 1 << 20   // of values in a block, likewise
	segmentBytes    = 16 << 20  // at which a segment ends
	minSegmentBytes = 4 << 10
	segmentAge      = time.Hour   // the log time that one segment spans
	blockAge        = time.Minute // how long a block that is not full stays in memory
	minSegments     = 8           // segments shrink so that this many fit into MaxBytes and MaxAge
	minBlocks       = 4           // blocks shrink so that this many fit into a segment and the queue
	minFreeShare    = 10          // the default MinFree is at most this fraction of the volume

	DefaultQueueBytes = 256 << 20      // of records that wait for a slow disk; beyond it the oldest become a gap
	failingQueueBytes = 8 << 20        // the same while the disk fails or is low, which may last
	spareBuffers      = wakeBlocks + 4 // block buffers kept for reuse

	// wakeBlocks is how many queued blocks wake the writer before its next tick. Each wakeup also wakes Go's monitor thread.
	wakeBlocks = 16

	// syncBytes bounds unsynced data, so that a sync never occupies the disk for long while the Raft log needs it.
	syncBytes = 4 << 20
	// compressBytesPerMs is the write rate up to which blocks are compressed. Above it, CPU time matters more.
	compressBytesPerMs = 256

	// minJump is the least step of the clock that delays expiry.
	minJump = time.Minute

	tickInterval = time.Second // between checks of age and free space
	syncTimeout  = time.Hour   // a snapshot waits for a slow disk too: without the sync, a crash would leave a gap
	purgeTimeout = time.Minute
)

// Bounds of an eviction.
const (
	evictionShare     = 16  // it frees this fraction of MaxBytes
	sampledBlocks     = 64  // that it reads to find the heaviest subtrees
	minEvictedSamples = 1   // the least that one of those has, in sampled blocks
	minEvictedShare   = 4   // together they have at least this fraction of what their parent has
	maxEvictedPath    = 250 // bytes
	maxEvictedPaths   = 256 // of one block
	maxMergedValues   = 16  // of the blocks that it merges
)

// Bounds of a Read.
const (
	pageBytes = 4 << 20  // of selected records, but one at least
	scanBytes = 64 << 20 // of records examined; blocks that their filter rules out do not count
)

// Bounds of the files.
const (
	maxBlockBytes    = 1 << 30
	maxIdentityBytes = 4 << 10
	maxFilterWords   = 1 << 15
	maxValues        = 1 << 15 // of a batch; a block ends when it has that many
	// filterFillPercent is the share of set bits up to which a filter is shrunk. It gives 1 to 2 % false positives.
	filterFillPercent = 30
)
