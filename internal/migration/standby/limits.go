package standby

import "time"

const (
	// historyBytes bounds the transactions that are kept for a ZooKeeper that comes back: it needs no whole state then. They also
	// have to last while a state is being sent.
	historyBytes = 64 << 20
	// turnBytes is how much of them is sent at a time.
	turnBytes = 1 << 20
	// maxNumber is the highest number of a ZooKeeper that can follow: there is a byte for it in each command. ZooKeeper's own
	// documentation allows no higher one.
	maxNumber = 255
	// maxConns bounds the connections: each ZooKeeper has two at most, and some may hang.
	maxConns = 4 * maxNumber

	// pingEvery is how often a ZooKeeper is asked for a sign of life, and for the sessions that it has heard from. It gives up
	// after syncLimit ticks without one.
	pingEvery = 500 * time.Millisecond
	// leastInitTimeout and leastSyncTimeout are the floors of initLimit and syncLimit: those of the old servers may be higher
	// than those here, and they give up by themselves.
	leastInitTimeout = 30 * time.Second
	leastSyncTimeout = 20 * time.Second
	// loadTimeout is how long a ZooKeeper may take at least to load a whole state; it gives up itself after initLimit ticks.
	loadTimeout = 10 * time.Minute
	// callEvery is how often an old server is called while its election port is closed, and sent the configuration while it
	// has an outdated one. It has to be well below the 200 ms that an election takes at least.
	callEvery = 75 * time.Millisecond
	// callRetry is the pause after repeated calls that were accepted, and have led to nothing.
	callRetry = time.Second
	// callTimeout is how long an old server may take to call back.
	callTimeout = 5 * time.Second
	// callerBase keeps the numbers under which calls are asked for away from those that ZooKeeper gives to anonymous observers.
	callerBase = 1 << 20
	// refusalShown is how long the reason for a refusal is reported. ZooKeeper tries again within a minute.
	refusalShown = 90 * time.Second
	// leaderPoll is how often a server that was asked for the leader looks whether it is in touch with it; it is told of another one.
	leaderPoll = time.Second
	// repeatPause follows a vote that repeats the previous one.
	repeatPause = 10 * time.Millisecond
)
