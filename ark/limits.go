package ark

import "time"

const (
	defaultTimeout = time.Minute
	maxTimeout     = time.Minute // for as long storage remembers what it has done

	orders     = 64               // commands for the masters, under way
	channels   = 1021             // writes of chunks, under way: a prime, so that they spread
	aliveEvery = 15 * time.Second // a session ends after a minute of silence
	dialTime   = 10 * time.Second

	relocateAfter = 3 * time.Second // a new file that waits for its chains begins again on others, once
	replayBytes   = 1 << 20         // of a stream that are kept for that

	abandonTime = time.Second // to tell the masters of a file that could not be written

	pieceBytes = 1 << 20 // of a large read, each from whichever server has it
	readAhead  = 8       // pieces
	atOnce     = 8       // pieces of one ReadAt or chunks of one WriteAt
	writing    = 4       // chunks of a file that are on their way while Write takes more
	maxDrafts  = 64      // files that are made ahead for WriteFile

	minWindow    = 256 << 10       // bytes of bulk data in flight below which another transfer may always start
	windowTime   = 3 * time.Second // in which the data in flight should arrive
	stuckTime    = 2 * time.Second // without moving a byte, after which a transfer no longer counts as in flight
	windowGrowth = 8               // bytes by which a window grows at most for each byte delivered

	slowAttempts = 3               // that may fail, however long each takes, before an operation does
	readTry      = 2 * time.Second // without progress, before another replica is asked
	firstWait    = 5 * time.Millisecond
	longWait     = 200 * time.Millisecond
	listNames    = 1000
)
