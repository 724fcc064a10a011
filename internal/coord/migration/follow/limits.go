package follow

import "time"

const (
	// minRetry and maxRetry bound the backoff between attempts: each attempt that ZooKeeper refuses writes a stack
	// trace to its log.
	minRetry = 500 * time.Millisecond
	maxRetry = 10 * time.Second
	// idle is how often an idle Follower polls for work.
	idle = 200 * time.Millisecond
	// joinTimeout bounds the wait for the leader's epoch (LEADERINFO).
	joinTimeout = 10 * time.Second
	// heirTimeout, plus heirTrips times as long as connecting took, replaces it during a rollback by reconfig. The designated
	// leader keeps its port open even if the others have tired of waiting for it, and have elected another.
	heirTimeout = 500 * time.Millisecond
	heirTrips   = 4
	// heirWait is how long that applies. After it, ZooKeeper may have been set up anew, and is asked for its members again.
	heirWait = time.Minute
	// maxReadTimeout is the longest that a leader may be silent: it pings twice per tick, and ticks are shorter than a
	// minute. Once pings arrive, the timeout is missedPings ping intervals, and at least minReadTimeout.
	maxReadTimeout = 2 * time.Minute
	missedPings    = 10
	minReadTimeout = 5 * time.Second
	// stageBytes is how much of a snapshot goes into one log entry.
	stageBytes = 2 << 20
	// maxQueued bounds the bytes of received transactions that wait for the log while a snapshot is staged.
	maxQueued = 256 << 20
	// maxOut bounds the send buffer; further requests wait in the tree.
	maxOut = 4 << 20
	// requestBatch bounds the requests that are read while the tree is locked.
	requestBatch = 256
	// claimPoll is how often a link checks whether a session may be claimed again.
	claimPoll = 10 * time.Millisecond
	// minSweepClaims is how many claims a link holds before it drops those of ended sessions.
	minSweepClaims = 1 << 12
	// maxResyncs is how many transactions may force a resync from a snapshot before an operator must investigate.
	maxResyncs = 2
)
