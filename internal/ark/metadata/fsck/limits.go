package fsck

import "time"

const (
	chunksPerChain                 = 32 // of the files that are compared at a time, within these bounds
	minBatchChunks, maxBatchChunks = 20_000, 2_000_000
	minListed                      = 200_000 // replicas of chunks that a batch may list; more if its files need that

	minListsAtOnce = 16
	listTries      = 8 // to get a page from a target that is between two leases
	listPause      = 100 * time.Millisecond
	maxRest        = 5 * time.Second  // between batches of minBatchChunks
	callTime       = time.Minute      // for one request to a storage server
	writeGrace     = 2 * time.Second  // for a write that is under way when its check is cancelled
	clockSkew      = 10 * time.Second // between the clocks of metadata servers

	maxGaps      = 1 << 20  // absent chunks of one file that are looked at
	maxProblems  = 250_000  // affected files whose paths are looked up together
	maxListed    = 100_000  // files, and orphaned inodes, that a report names; it counts all
	maxPathBytes = 32 << 20 // of those files together
	inodesAtOnce = 1000     // in a request that deletes or adopts orphans
)
