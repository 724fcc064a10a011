package fusefs

import "time"

const (
	baseMemory = 32 << 20 // of Config.Memory, for the program itself
	// Shares of the rest, as divisors. What they leave is for requests, connections and garbage.
	dirtyShare = 4
	aheadShare = 5
	knownShare = 16 << 10 // bytes for each inode of one generation of the attribute cache

	requestBytes  = 1 << 20 // of a read or write, at most
	requestShare  = 512     // and at most this share of Config.Memory: each caller has a buffer
	maxBackground = 64      // requests of the kernel's read-ahead and asynchronous I/O
	listNames     = 1024    // of a directory, at a time

	maxLoggedDepth = 64 // names in a path; those that the mount remembers can form a cycle after another host's renames

	watchEvery      = 100 * time.Millisecond // the caller of a request that is slow
	signalGrace     = 3 * time.Second        // for which a request goes on after a signal that the caller handles
	retryWindow     = time.Second            // within which an open is the kernel's retry after ESTALE
	maxRetrying     = 4096                   // threads, and names that were out of date, that are remembered for that
	volatileFor     = 5 * time.Second        // for which such a name is not cached
	maxCachedNames  = 8                      // of one inode
	maxCheckedDepth = 256                    // directories above an inode whose names an open checks

	exitWait        = 30 * time.Second       // without progress, for the write-back of an exiting process
	hiddenCloseWait = 30 * time.Minute       // the same for any close(2) of a caller outside the mount's PID namespace
	refreshWait     = 250 * time.Millisecond // for news of the mount point

	flockTries = 4 // of a flock(2) that does not wait: the kernel releases one only after close(2) has returned
	flockPause = 10 * time.Millisecond

	spaceTimeout = time.Second // for which statfs(2) gets the same answer
	freeInodes   = 1 << 40     // that it reports: only the memory of the metadata servers limits them
	blockBytes   = 4096
	ioBytes      = 128 << 10 // st_blksize
)
