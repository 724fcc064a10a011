package historyserver

import "time"

// Bounds of the history.
const (
	// historyBatchBytes is the size from which records are passed to the journal before the end of a batch.
	historyBatchBytes = 128 << 10
	// historyLookups is how many paths have their ACLs looked up under one read lock.
	historyLookups = 128
	// reviveTimeout bounds the wait for the outcome of a batch of an undo, and reviveRetry is how often a batch is
	// offered to a busy replica.
	reviveTimeout = 10 * time.Second
	reviveRetry   = 50 * time.Millisecond

	// maxLogAheadMs is how far the log's time may be ahead of the clock before it counts as wrong. Less heals by itself.
	maxLogAheadMs = 5000

	// maxPastACLs bounds the ended ACLs that the server remembers for redacting history, at about 100 bytes each. Beyond
	// that, only superusers can read the older half. An ACL counts once more for each entriesPerPastACL entries.
	maxPastACLs       = 1 << 20
	entriesPerPastACL = 8
	// maxRotations bounds the later passwords that are known for one password.
	maxRotations = 256
)
