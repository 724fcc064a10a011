package database

import (
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// DefaultCacheBytes is the default size of a server's cache, and MinCacheBytes the least that works well.
	DefaultCacheBytes = 128 << 20
	MinCacheBytes     = 8 << 20
	MaxCacheBytes     = 1 << 40

	engineFormat = pebble.FormatTableFormatV6 // the first in which every byte of a table has a checksum

	memTableBytes   = 4 << 20   // of recent changes; a restart replays about as much
	memTables       = 4         // a database holds this many while its disk lags, and then makes writers wait
	baseLevelBytes  = 1 << 20   // which bounds what merging level 0 rewrites; a memtable compresses to a tenth
	level0Threshold = 8         // half as many flushes are merged together
	tableBytes      = 512 << 10 // in the base level, and twice that in each one below
	maxLevel0       = 1000      // sublevels at which writers wait for compaction; reads slow down long before
	openFiles       = 256       // of a database without a Cache
	maxOpenTables   = 1 << 16   // of a Cache, and at most a quarter of the process's limit; a lookup should not have to open one
	filterBits      = 10        // per key: one lookup of an absent key in a hundred reads a block

	loadBatchBytes = 1 << 20 // see Batch.CommitIfFull

	retryPause = 200 * time.Millisecond // after the engine has met a full disk, or has failed

	scrubRest     = 10 // the pause after each table, as a multiple of the time that it took
	maxScrubRest  = 5 * time.Second
	scrubRate     = 100 << 10        // bytes per second of the pause after a pass, within the bounds below; a stall must not lengthen that
	minScrubPause = 30 * time.Second // also before the first pass
	maxScrubPause = 24 * time.Hour

	// A conversion needs this multiple of the compressed snapshot's size, and a fixed amount.
	conversionFactor = 4
	conversionBytes  = 16 << 20
	progressEvery    = 5 * time.Second
)
