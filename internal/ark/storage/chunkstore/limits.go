package chunkstore

import "time"

const (
	// MaxChunkBytes is how large a chunk may be.
	MaxChunkBytes = 16 << 20

	smallestBlock = 4 << 10
	classes       = 13 // block sizes: smallestBlock, twice that …

	fileBytes     = 1 << 40  // the largest file of blocks, as file systems have limits; a class then gets another file
	writesAtOnce  = 8        // concurrent writes to a file of blocks
	readsAtOnce   = 32       // likewise
	batchesAtOnce = 4        // concurrent batches of reads from a file of blocks
	zeroStep      = 4 << 20  // the most by which a file of small blocks grows; it is zero-filled, as the first write to new space is slow
	zeroShare     = 4        // and by at most this fraction of its length
	extendStep    = 64 << 20 // by which other files grow, without taking space
	zeroedBlock   = 64 << 10 // the largest block size whose files are zero-filled
	readAttempts  = 2        // before data count as corrupt

	spareHandlesEvery = time.Minute // a further handle of a file of blocks that was not needed for that long is closed

	reclaimEvery = 2 * time.Second // a free block that was not needed for that long is punched
	releaseBytes = 64 << 20        // the most that one call punches or truncates, so that it does not look like a hung disk
	slackShare   = 64              // unused space up to this fraction of the data is not worth a punch
	trimPause    = 9               // the pause after punching a block's slack, as a multiple of the time that took

	rowBytes      = 256      // the approximate size of a chunk's row
	tableLogBytes = 16 << 20 // between checkpoints of the table; a few times that must fit into a full disk's reserve

	cachedRows     = 8192                // decoded rows that stay in memory while they are unused, at about 1 KiB each
	evictTries     = 4                   // rows that a release looks at; a few are in use by readers
	saveRows       = 2048                // changed rows that are written to the database together
	maxUnsavedRows = 8 * saveRows        // at which the log waits for the database
	maxUnapplied   = 8 * maxBatchChanges // changes at which bulk work waits for the log
	scanActive     = 256                 // rows that a scan takes from memory at a time
	maxSlack       = 4096                // blocks that wait for their slack to be punched, beyond which findSlack waits

	batchDelay      = 20 * time.Millisecond // the longest that a change without a callback waits to be batched with others
	maxBatchChanges = 1000

	smallBytes         = 16 << 10               // a chunk up to this size is first written to the table's log
	maxUnflushedBytes  = 16 << 20               // the limit for all unflushed small data
	smallFlushBytes    = 1 << 20                // the most of them in one write to blocks
	smallFlushInterval = 100 * time.Millisecond // between flushes of them

	chunkPatches       = 384                   // pages of a version, which must fit into half a command; with more the chunk is rewritten
	diskPatches        = 4096                  // pages in memory and in the database; with more, writes wait for the merger
	mergesAtOnce       = 4                     // blocks, which leaves some of writesAtOnce to foreground writes
	mergeInterval      = 50 * time.Millisecond // between rounds of merging, unless half of diskPatches are in use
	maxIdleMergeRounds = 3                     // rounds that merge nothing, after which writes rewrite their chunks instead of waiting

	maxPages = 1 << 17 // parts whose page checksums are cached, in each of two generations: about 100 bytes each

	sumFileSuffix    = ".sums"
	maxQueuedSums    = 4 << 20 // bytes of page checksums that wait for their files; further ones are not stored
	sumFlushInterval = 100 * time.Millisecond

	closeTimeout = 5 * time.Second // for the last changes to become durable

	fullPause = 100 * time.Millisecond // between attempts to write to a disk that has become full
)
