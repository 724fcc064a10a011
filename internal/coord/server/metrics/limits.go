package metrics

const (
	// topKept is how many keys each list of the top talkers keeps.
	topKept = 128

	// topRate is how many requests a second are looked at at most, about; topEvery bounds how many one of them stands
	// for.
	topRate  = 250
	topEvery = 8192

	// topReplyBytes is how many bytes of replies are passed over for each request that is.
	topReplyBytes = 1 << 10

	// topHalfLife is the time, in seconds, in which a top talker's count halves; topFadeSeconds is the time between two
	// steps of that.
	topHalfLife    = 60.0
	topFadeSeconds = 1.0

	// slowKept is how many slow requests are logged per round; more are counted.
	slowKept = 10
	// slowRecent is how many of the logged ones are remembered.
	slowRecent = 50

	// MaxNamespaces is how many namespaces are told apart.
	MaxNamespaces = 1000

	// maxPathBytes is how much of a path is looked at, or logged.
	maxPathBytes = 256
)

// MaxTalkers bounds each list of Talkers.Top.
const MaxTalkers = topKept
