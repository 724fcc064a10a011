package ark

import "time"

const (
	firstMountID = 100              // above the IDs of servers
	watchdogLead = 20 * time.Second // before the test binary times out, mounts are ended
	toolTail     = 4 << 10          // bytes that are shown of the output of a program that failed

	killPause  = 5 * time.Second      // between the recovery from one kill and the next kill
	modelFile  = 2*chunkBytes + 1<<20 // bytes, at most
	modelWrite = 2 << 20              // bytes of a read or write, at most

	// earliestExpiry is half of a session's timeout: no lock of a silent mount may be released sooner.
	earliestExpiry = 30 * time.Second
	// interruptLimit is ten times the grace period of a signal that a program handles.
	interruptLimit = 30 * time.Second

	// blockedAfter is how long a program stays in one system call before it counts as blocked.
	blockedAfter = 500 * time.Millisecond

	crashSpread = 150 * time.Millisecond // from the start of a writer's last writes to the kill of its mount, at most
	filesAtOnce = 4                      // that are written while one disk is full
	tightDisk   = 224 << 20              // bytes; less than the reserve, so such a disk is full

	stallClusters = 6  // that are started, at most, until a thread gets stuck
	stallTries    = 8  // files, with each of which a thread of the mount may get stuck
	stallChunks   = 12 // of each; some are on the server that is stopped
	openers       = 4  // threads that open one path

	pageBytes  = 4096
	stoppedFor = 300 * time.Millisecond // that a call gets to return while the servers are paused

	leasedDirs    = 12                     // that a mount uses before it stops
	leastDelay    = 500 * time.Millisecond // half of a lease
	greatestDelay = 6 * time.Second        // less than half of a lease for each of leasedDirs
	visibleLimit  = 10 * time.Second       // ten times the default of --cache-timeout
	listedFiles   = 40                     // enough for a mount to fetch their attributes ahead

	pageFaults    = 64        // one in each MiB of a file
	bytesPerFault = 192 << 10 // 128 KiB, and a margin
	epochFiles    = 5000      // more than the attribute cache of a mount with 64 MiB holds
	epochReaders  = 8         // goroutines

	memoryJobs      = 32  // writers, and as many readers
	listingCreators = 128 // goroutines
)
