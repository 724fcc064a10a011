package standby

import "time"

const (
	// historyBytes bounds the transactions that are kept so that a returning learner gets a DIFF instead of a SNAP.
	// They must also cover the time that sending a snapshot takes.
	historyBytes = 64 << 20
	// batchBytes is how much of them is sent at a time.
	batchBytes = 1 << 20
	// maxServerID is the highest ID of a ZooKeeper that can follow: each command has one byte for it. ZooKeeper's own
	// documentation allows no higher one.
	maxServerID = 255
	// maxConns bounds the connections: each ZooKeeper has two at most, and some may hang.
	maxConns = 4 * maxServerID

	// pingEvery is how often a learner is pinged, to which it responds with its active sessions. It disconnects after
	// syncLimit ticks without a ping.
	pingEvery = 500 * time.Millisecond
	// minInitTimeout and minSyncTimeout are the floors of initLimit and syncLimit: those of the old servers may be
	// higher
	// than those here, and they give up by themselves.
	minInitTimeout = 30 * time.Second
	minSyncTimeout = 20 * time.Second
	// loadTimeout is the least time that a learner gets to load a snapshot; it gives up itself after initLimit ticks.
	loadTimeout = 10 * time.Minute
	// callEvery is how often an old server is dialed while its election port is closed, and sent the configuration
	// while it has an outdated one. It must be well below 200 ms, the minimum duration of an election.
	callEvery = 75 * time.Millisecond
	// callRetry is the pause after repeated connections that were accepted, but ended without a vote.
	callRetry = time.Second
	// callTimeout is how long an old server may take to call back.
	callTimeout = 5 * time.Second
	// callerBase keeps the IDs used to request callbacks apart from those that ZooKeeper gives to anonymous observers.
	callerBase = 1 << 20
	// refusalShown is how long the reason for a refusal is reported. ZooKeeper tries again within a minute.
	refusalShown = 90 * time.Second
	// leaderPoll is how often an election connection checks for contact with the leader. A change of leader is
	// signaled.
	leaderPoll = time.Second
	// repeatPause follows a vote that repeats the previous one.
	repeatPause = 10 * time.Millisecond
)
