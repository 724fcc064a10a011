package ark

import "time"

const (
	reportBytes = 256 << 20 // that Write sends before it reports the length by itself

	relocateAfter = 3 * time.Second // a new file that waits for its chains begins again on others, once
	replayBytes   = 1 << 20         // of a stream that are kept for that

	pieceBytes = 1 << 20 // of a large read, each from whichever server has it
	readAhead  = 8       // pieces
	atOnce     = 8       // pieces of one ReadAt or chunks of one WriteAt
	writing    = 4       // chunks of a file that are on their way while Write takes more

	listNames = 1000
	openTries = 100 // while others create and remove the same name
)
