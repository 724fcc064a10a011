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
	// helloTimeout is how long whoever connects may take to say who it is.
	helloTimeout = 10 * time.Second
	// loadTimeout is how long a ZooKeeper may take to load a whole state; it gives up itself after initLimit ticks.
	loadTimeout = 10 * time.Minute
	// silence is how long one that follows may say nothing. It answers each ping.
	silence = 20 * time.Second
	// writeTimeout is how long one may take to read what it is sent.
	writeTimeout = 30 * time.Second
	// leaderPoll is how often a server that was asked for the leader looks whether it is in touch with it; it is told of another one.
	leaderPoll = time.Second
)
