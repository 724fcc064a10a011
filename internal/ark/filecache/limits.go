package filecache

import "time"

// CloseWait is for how long Cache.Close waits for servers that do not respond.
const CloseWait = time.Minute

const (
	fileDirtyBytes = 32 << 20 // of one file, beyond which its writers wait
	sendsAtOnce    = 64       // chunks of one file that are being written back
	appendBytes    = 4 << 20  // that gather before their range is reserved

	tick      = 250 * time.Millisecond
	idleAfter = time.Second     // without a write, a file is written back and synced
	maxAge    = 5 * time.Second // and at least so often
	partWait  = time.Second     // for the earlier parts of an append, after which they are taken not to exist

	blockBytes  = 1 << 20         // that one request reads ahead
	aheadAfter  = 512 << 10       // bytes in sequence, after which a handle reads ahead
	maxAhead    = 16 << 20        // of one handle
	reorderSpan = 2 << 20         // by which requests in sequence may be out of order
	aheadIdle   = 5 * time.Second // after which what was read ahead is dropped
)
