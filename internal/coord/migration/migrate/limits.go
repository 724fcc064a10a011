package migrate

const (
	// progressEvery is the number of znodes and transactions between calls of Config.Progress.
	progressEvery = 1 << 16
	// maxDifferences bounds the znodes that are listed for each member that differs from the others.
	maxDifferences = 10
)

// ZooKeeper's own limits.
const (
	defaultMaxBuffer = 1<<20 - 1 // the default of jute.maxbuffer
	maxServerID      = 254
)
