package arkcmd

import "time"

const (
	// pollInterval is how often a command that waits for data movement asks for the status.
	pollInterval = 500 * time.Millisecond
	// bootstrapWait is how long a mount waits for a new cluster to get its disks.
	bootstrapWait = time.Minute
	// pollTimeout bounds one such request, so that the command can say that nothing answers.
	pollTimeout = 10 * time.Second
	// probeTimeout bounds the check for a server on the loopback address.
	probeTimeout = time.Second
	// confirmations is how many consecutive polls must agree on an outcome. A single one may predate the change that is
	// waited for, or come from a leader that has just been replaced.
	confirmations = 3
	// reportInterval is the least time between two lines of progress that do not go to a terminal.
	reportInterval = 10 * time.Second
	// maxListedMoves bounds the running moves in text output.
	maxListedMoves = 20
	// maxListedRemovals bounds those that a restore mentions in text output.
	maxListedRemovals = 5
	// maxMetricsConns bounds the connections to a mount's metrics.
	maxMetricsConns = 16
	// maxMountMemory bounds --memory.
	maxMountMemory = 1 << 40
)

// attributesAtOnce is how many changes ark chown has in flight.
const attributesAtOnce = 64
