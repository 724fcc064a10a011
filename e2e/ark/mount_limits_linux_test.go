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
	// interruptLimit is half of the time after which a blocked call fails by itself.
	interruptLimit = 30 * time.Second

	memoryJobs      = 32  // writers, and as many readers
	listingCreators = 128 // goroutines
)
