package bubble

import "time"

const (
	// MaxHosts is how many machines for servers a network has.
	MaxHosts = 15
	// StepEvery is how often a simulator calls Network.Expire.
	StepEvery = 50 * time.Millisecond
	// KeepAliveTimeout and unackedTimeout end a stalled connection without and with data in flight, as the socket
	// options of package peer do.
	KeepAliveTimeout = 10 * time.Second
	unackedTimeout   = 3 * time.Second

	// maxLogLines is how many lines of server logs a failure prints.
	maxLogLines = 3000
	// maxRealTime is far longer than any run takes on the real clock.
	maxRealTime = 5 * time.Minute
)
