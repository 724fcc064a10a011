package ark

import "time"

const (
	shortSizes     = "3000"    // files, unless GOPHERWOOD_E2E_FILES is set
	shortEntries   = 1500      // of the large directory then
	largeEntries   = 1_000_000 // of the large directory, at most
	smallEntries   = 1000      // of each other directory
	dataEvery      = 10        // one of this many files has data
	leastFileBytes = 1 << 10
	mostFileBytes  = 4 << 10

	populateClients = 2       // each has at most 64 commands in flight
	dataCreators    = 256     // goroutines
	populateBatch   = 100_000 // files between two records of the progress
	progressEvery   = 15 * time.Second

	rateInFlight  = 64
	rateTime      = 5 * time.Second
	shortRateTime = 100 * time.Millisecond
	sampleFiles   = 500 // that are verified, and as many again with data
	sampleShare   = 50  // but no more than one in this many

	shortSnapshotFiles = 3000 // unless GOPHERWOOD_E2E_SNAPSHOT_FILES is set
	idleProbes         = 2000 // of each kind, before the snapshot
	shortIdleProbes    = 20
	probePause         = 2 * time.Millisecond

	// phaseLimit replaces stepLimit for whatever takes longer with more files.
	phaseLimit   = 30 * time.Minute
	collectLimit = 10 * time.Minute // for garbage collection; then its progress is reported
	collectPoll  = 250 * time.Millisecond
)
