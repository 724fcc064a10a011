package fsck

import "time"

const (
	batchChunks = 20_000  // of files that are compared at a time, by their lengths
	batchListed = 200_000 // replicas of chunks at which a batch ends early, as after a restore that has left many orphans
	listsAtOnce = 16      // targets that are asked at a time
	listTries   = 8       // to get a page from a target that is between two leases
	listPause   = 100 * time.Millisecond
	maxRest     = 5 * time.Second  // between batches
	callTime    = time.Minute      // for one request to a storage server
	clockSkew   = 10 * time.Second // between the clocks of metadata servers

	maxGaps      = 1 << 20  // absent chunks of one file that are looked at
	maxProblems  = 250_000  // affected files whose paths are looked up together
	maxListed    = 100_000  // files, and orphaned inodes, that a report names; it counts all
	maxPathBytes = 32 << 20 // of those files together
	inodesAtOnce = 1000     // in a request that deletes or adopts orphans
)
