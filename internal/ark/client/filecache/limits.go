package filecache

import "time"

// CloseWait is how long Cache.Close waits for servers that do not respond.
const CloseWait = time.Minute

const (
	dirtyWindows = 2       // a file may have this multiple of its stream window dirty, as a write crosses several links
	sendsAtOnce  = 64      // chunks of one file that are being written back
	appendBytes  = 4 << 20 // appended bytes that are buffered before their range is reserved

	ownDirty  = 16 << 20  // that a Buffer may have when its pool is used up
	ownAhead  = 7 << 20   // likewise, besides the block that is being read
	syncBytes = 256 << 20 // after which a Buffer syncs

	maxNamedFiles = 10 // in the error of Cache.Close

	tick      = 250 * time.Millisecond
	idleAfter = time.Second     // without a write, a file is written back and synced
	maxAge    = 5 * time.Second // maximum interval between syncs of a file that is being written
	partWait  = time.Second     // for the earlier parts of an append, which are then assumed not to exist

	blockBytes  = 1 << 20         // that one request reads ahead
	aheadAfter  = 512 << 10       // sequential bytes after which a handle reads ahead
	readerAfter = 8 << 20         // the same for a Reader
	reorderSpan = 2 << 20         // how far sequential requests may be out of order
	aheadIdle   = 5 * time.Second // after which what was read ahead is dropped
)
