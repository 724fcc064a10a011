package chunkstore

import "time"

const (
	// MaxChunkBytes is how large a chunk may be.
	MaxChunkBytes = 16 << 20

	smallestBlock = 4 << 10
	classes       = 13 // sizes of blocks: smallestBlock, twice that …

	fileBytes    = 1 << 40  // of a file of blocks, as file systems have limits; then comes another one
	writesAtOnce = 8        // to a file of blocks
	readsAtOnce  = 32       // likewise
	zeroStep     = 4 << 20  // by which a file of small blocks grows at most, written with zeros: the first write to new space is slow
	zeroShare    = 4        // and by at most this fraction of its length
	extendStep   = 64 << 20 // by which other files grow, without taking space
	zeroedBlock  = 64 << 10 // the largest size for which files are written with zeros
	readAgain    = 2        // times that something is read before it is taken for damaged

	reclaimEvery = 2 * time.Second // a free block that was not needed for that long is punched
	releaseBytes = 64 << 20        // that one call punches or truncates, so that it does not look like a hung disk
	slackShare   = 64              // unused space up to this fraction of the data is not worth a punch
	trimPause    = 9               // times as long as punching a block's slack took, before the next

	rowBytes      = 256      // that a chunk takes in the table's snapshots, roughly
	tableLogBytes = 16 << 20 // between snapshots of a small table; a few times that must fit into a full disk's reserve

	gatherTime    = 20 * time.Millisecond // for which a change waits for others that nobody waits for
	gatherChanges = 1000

	smallBytes   = 16 << 10               // up to which a chunk's data are written to the table's log at first
	smallInAll   = 16 << 20               // of them, at most
	landAtOnce   = 1 << 20                // bytes of them that are written to their blocks at a time
	landInterval = 100 * time.Millisecond // after which they are, however few

	chunkPatches  = 384                   // pages of a version, which must fit into half a command; with more the chunk is rewritten
	diskPatches   = 4096                  // pages in memory and in a snapshot; with more, writes wait for the merger
	mergesAtOnce  = 4                     // blocks, which leaves some of writesAtOnce to writes that somebody waits for
	mergeInterval = 50 * time.Millisecond // between rounds of merging, unless half of diskPatches are in use
	mergePatience = 3                     // rounds that merge nothing, after which writes rewrite their chunks instead of waiting

	maxPages = 1 << 17 // parts whose pages' checksums are in memory, in each of two halves: some 100 bytes for each

	closePatience = 5 * time.Second // for the last changes

	fullPause = 100 * time.Millisecond // between attempts to write to a disk that has become full
)
