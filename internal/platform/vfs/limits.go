package vfs

import "time"

// maxOwner bounds what is read back from a lock file, in bytes.
const maxOwner = 256

// stuckAfter is the age at which one operation counts as a stall although others complete.
const stuckAfter = 10 * time.Second

// syncWindow is for how long Watched.SyncTime remembers a slow sync at least, and half of the most.
const syncWindow = 15 * time.Second

const (
	// BatchReads is the most reads of one [FetchAll].
	BatchReads = 64
	// readThreads is how many of them run at once without asynchronous I/O.
	readThreads = 8
	// progressEvery is how often a batch that is in the kernel reports completed reads.
	progressEvery = 100 * time.Millisecond
)
