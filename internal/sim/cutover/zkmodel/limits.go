package zkmodel

import "time"

// The ports of every server.
const (
	ClientPort   = 2181
	QuorumPort   = 2888
	ElectionPort = 3888
)

// Settings of every server.
const (
	// TickTime, InitLimit and SyncLimit are those of zoo.cfg.
	TickTime  = time.Second
	InitLimit = 10
	SyncLimit = 5
	// SuperUser is the digest identity that may write /zookeeper/config.
	SuperUser = "super:secret"
)

// ZooKeeper's constants.
const (
	initTimeout = InitLimit * TickTime
	syncTimeout = SyncLimit * TickTime
	// finalizeWait is how long an election waits for a better vote once it has a quorum.
	finalizeWait = 200 * time.Millisecond
	// maxNotificationInterval bounds the back-off of an election that hears nothing.
	maxNotificationInterval = time.Minute
	// electionDelay is the pause between losing a leader and looking for the next.
	electionDelay = 100 * time.Millisecond
	// connectTimeout bounds a connection attempt to an election port.
	connectTimeout = 5 * time.Second
	// leaderConnectTries and leaderConnectDelay say how a learner connects to its leader.
	leaderConnectTries = 5
	leaderConnectDelay = 100 * time.Millisecond
	// maxFrameBytes is jute.maxbuffer.
	maxFrameBytes = 1 << 20
)
