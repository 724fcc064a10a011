package ark

import "time"

const (
	// stepLimit is how long something may take that is waited for, on a machine that is busy with other things.
	stepLimit = 2 * time.Minute
	// lookEvery is the pause between two looks at something that is waited for.
	lookEvery = 20 * time.Millisecond

	maxMasters   = 3 // further servers only store data
	upgradeDisks = 3 // of each server that begins with 0.4.0 or later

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

	earlyFiles   = 4        // that the old client writes before an upgrade
	loggedBytes  = 16 << 10 // the largest write whose data goes to the log of a chunk table
	loggedAtOnce = 64       // such writes
	// roundTripPause is the pause before each file of the old client, which leaves CPU time for others.
	roundTripPause = 200 * time.Millisecond
	// conversionKillWindow is how long after the creation of its database a server is killed, at most.
	conversionKillWindow = 50 * time.Millisecond
	// startKillWindow is the same for a kill after a start.
	startKillWindow = 300 * time.Millisecond
)
