package follow

import "time"

const (
	// retryLeast and retryMost are how long a Follower waits before it tries again: each try that ZooKeeper refuses writes
	// a stack trace into its log.
	retryLeast = 500 * time.Millisecond
	retryMost  = 10 * time.Second
	// idle is how often a Follower looks whether there is something to do.
	idle = 200 * time.Millisecond
	// joinTimeout bounds the time until a ZooKeeper has said its epoch.
	joinTimeout = 10 * time.Second
	// silence is the longest time that nothing may come from a leader: it pings twice a tick, and nobody has ticks of a minute.
	// Once there are pings it is the time of silentPings, and at least leastSilence.
	silence      = 2 * time.Minute
	silentPings  = 10
	leastSilence = 5 * time.Second
	// levelPatience is how long a link waits for a feature level that it has requested, and levelPoll how often it
	// repeats the request. It answers no ping meanwhile.
	levelPatience = 2 * time.Second
	levelPoll     = 50 * time.Millisecond
	// stageBytes is what goes into the log at once of a state.
	stageBytes = 2 << 20
	// maxQueued bounds the transactions that have come and wait for the log, while a state goes there.
	maxQueued = 256 << 20
	// maxOut bounds what waits to be sent; asks wait in the tree beyond it.
	maxOut = 4 << 20
	// asksAtOnce bounds the asks that are looked at while the tree can't change.
	asksAtOnce = 256
	// claimPoll is how often a link looks whether a session may be claimed anew.
	claimPoll = 10 * time.Millisecond
	// leastClaims is how many sessions a link speaks for before it looks which have ended.
	leastClaims = 1 << 12
	// maxStrikes is how many transactions may turn out to need a whole new state before somebody has to look into it.
	maxStrikes = 2
)
