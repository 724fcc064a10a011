package ark

import "time"

const (
	relocateAfter = 3 * time.Second // wait for a new file's chains before restarting it, once, on others
	replayBytes   = 1 << 20         // bytes of a stream that are retained for that restart

	pieceBytes  = 1 << 20   // large reads are split into pieces, which any replica may serve
	streamBytes = 256 << 20 // that the files of a client share for read-ahead and write-back

	smallFilesAtOnce = 64 // that are being moved out of the metadata
	valuesAtOnce     = 32 // that a batch is writing
	maxNamedFiles    = 10 // in an error

	listNames = 1000
	openTries = 100 // attempts while other clients create and remove the same name
)

// recheckAfter is the duration of an upload after which the permission to publish it is checked again.
const recheckAfter = time.Second

// pollEvery is the interval at which a method asks whether the servers have finished its work.
const pollEvery = 200 * time.Millisecond

// holeProbes is how many chunks of a very large file are sampled to find out whether it has holes.
const holeProbes = 64
