package fusefs

import "time"

const (
	baseMemory = 40 << 20 // of Config.Memory, for the program itself
	// Shares of the rest, as divisors. What they leave is for requests, connections and garbage.
	dirtyShare      = 4
	aheadShare      = 5
	inodeCacheShare = 16 << 10 // bytes for each inode of one generation of the attribute cache

	requestBytes  = 1 << 20  // of a read or write, at most
	requestShare  = 512      // and at most this share of Config.Memory: each caller has a buffer
	copyBytes     = 64 << 20 // that one copy_file_range(2) copies, at most
	maxBackground = 64       // requests of the kernel's read-ahead and asynchronous I/O
	listNames     = 1024     // of a directory, at a time

	maxLoggedDepth = 64 // names in a path; those that the mount remembers can form a cycle after another host's renames

	watchEvery  = 100 * time.Millisecond // interval for polling the caller of a slow request
	signalGrace = 3 * time.Second        // how long a request continues after a signal that the caller handles

	minAhead    = 16              // entries that are worth fetching ahead of their lookups
	firstAhead  = 128             // that a listing earns
	aheadPerHit = 2               // that each saved lookup earns
	aheadFor    = 5 * time.Second // after which unused credit is void

	lookupSlots = 256              // recent lookups that an open may reuse
	reuseWindow = time.Millisecond // from the answer to a lookup to the open that reuses it
	dataLookups = 16               // after an open, that also fetch the data of small files

	nodeBytes = 64 // that a record of nodes takes in its map

	shortenedFor   = time.Second            // for which the kernel may not have taken a shorter length
	shortReadGrace = 500 * time.Millisecond // for a reader to apply the length from a short read
	truncateGrace  = 50 * time.Millisecond  // for the kernel to apply the reply to a truncation

	refreshEvery   = 250 * time.Millisecond // between checks of the open files
	maxRefreshed   = 512                    // files whose attributes one check fetches
	lastByteWait   = 5 * time.Second        // for the read by which the kernel learns a greater length
	writeBackPause = 50 * time.Millisecond  // without a write-back of mapped pages, after which no more are queued

	callersFor = time.Second // for which the process of a thread is remembered

	exitWait        = 30 * time.Second       // without progress, for the write-back of an exiting process
	nextCloseWithin = time.Second            // after it has given up, in which it closes its next file
	hiddenCloseWait = 30 * time.Minute       // the same for any close(2) of a caller outside the mount's PID namespace
	refreshWait     = 250 * time.Millisecond // wait for fresh attributes or space of the mount point

	flockTries = 4 // for a non-blocking flock(2): the kernel releases a lock only after close(2) has returned
	flockPause = 10 * time.Millisecond

	spaceTimeout = time.Second // how long the statfs(2) result is cached
	freeInodes   = 1 << 40     // reported by statfs(2); only the memory of the metadata servers limits inodes
	blockBytes   = 4096
	ioBytes      = 128 << 10 // st_blksize
)
