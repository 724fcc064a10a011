package bench

import "time"

const (
	// PageBytes is the size of a small file and of a random read.
	PageBytes = 4 << 10
	// BlockBytes is the most that Expected and Verify take.
	BlockBytes = 1 << 20
	// Period is after how many bytes a file's data repeat. Its number of pages is prime, so no two chunks are equal.
	Period = 2011 * PageBytes
	// Readers is how many random reads are in flight.
	Readers = 32
	// MaxFiles and MaxFileBytes bound the Options, and MaxHosts the hosts of a run.
	MaxFiles, MaxFileBytes, MaxHosts = 1024, 1 << 40, 1024

	cacheWorkers, cacheBatch = 4, 16 // batches in flight, and the values of each

	creators    = 8                     // of small files, at once
	pollEvery   = 50 * time.Millisecond // for the other hosts
	cleanupTime = time.Minute
)
