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

	// ProgressTimeout is the session timeout of Progress's clients, and progressPause the pause between their requests.
	ProgressTimeout = 30 * time.Second
	progressPause   = time.Second
	// ResumeWithin is how long clients may wait when a slowness has ended.
	ResumeWithin = 10 * time.Second
	// paceRounds is how many syncs or round trips a write may take: it is forwarded, waits for the batch in flight, is
	// replicated, and its commit is reported. paceSlack comes on top, for a leadership transfer away from a slow server.
	paceRounds = 4
	paceSlack  = 3 * time.Second
	// failoverPaces is how many times as long it may take with an election, and with clients that reconnect.
	failoverPaces = 3
	// minSlowTime is long enough for a session to expire if the slowness keeps its activity from the leader.
	minSlowTime = ProgressTimeout + 5*time.Second

	// maxLogLines is how many lines of server logs a failure prints.
	maxLogLines = 3000
	// maxRealTime is far longer than any run takes on the real clock.
	maxRealTime = 5 * time.Minute
)
