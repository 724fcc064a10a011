package migrate

const (
	// progressEvery is after how many znodes and transactions Config.Progress is called again.
	progressEvery = 1 << 16
	// maxDifferences bounds the znodes that are named of each member that differs from the others.
	maxDifferences = 10
)

// What ZooKeeper has.
const (
	defaultMaxBuffer = 1<<20 - 1 // jute.maxbuffer, if nobody has set it
	maxServerID      = 254
)
