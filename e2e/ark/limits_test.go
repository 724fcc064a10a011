package ark

import "time"

const (
	// stepLimit is how long something may take that is waited for, on a machine that is busy with other things.
	stepLimit = 2 * time.Minute
	// lookEvery is the pause between two looks at something that is waited for.
	lookEvery = 20 * time.Millisecond

	maxMasters = 3 // further servers only store data

	writers    = 6
	readers    = 5
	watchers   = 2
	smallFile  = 64       // bytes of the file that they read
	namesEach  = 32       // of a writer
	maxFile    = 32 << 20 // bytes
	maxBatch   = 8        // writes or reads with one open file
	maxPatches = 200      // of a chunk, then the file is replaced
	// maxBytes is how much each copy holds, with what was removed lately.
	maxBytes = 3 << 30
	// givenBack is after how long the space of removed files is certainly back.
	givenBack = 50 * time.Second

	wholeLimit  = time.Minute     // for all copies to be whole again, an empty disk's too
	firstKill   = 3 * time.Second // after the load has begun
	maxFaults   = 10              // that are told; then the load ends
	finalReads  = 8               // of each file: a read goes to any of the copies
	emptiedAt   = 2               // the number of the kill after which a disk is emptied
	standsEvery = 5               // kills are four, and then a server stands still
	standstill  = 3 * time.Second // longer than others wait for it
	longRun     = 60              // seconds from which on there is time for that, and for slow things

	// lightPause is the pause before each call of a light load.
	lightPause = 10 * time.Millisecond
	// ballastFiles is a multiple of the number of chains of a new cluster, so that they get equal shares.
	ballastFiles = 96
	// shortBallastMiB is the size of all those files in the short tests.
	shortBallastMiB = 48
)
