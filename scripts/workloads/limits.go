package main

import "time"

const (
	// sessionTimeout is the longest that both systems grant by default. It also bounds the wait for a reply.
	sessionTimeout = 40 * time.Second
	// maxRoundLength keeps one ensemble's sessions from expiring while the other is loaded.
	maxRoundLength = 5 * time.Second
	// pingInterval is that of Java's client with a session timeout of 30 s.
	pingInterval = 10 * time.Second
	// maxReplyBytes bounds a frame, and the answer to a four-letter word.
	maxReplyBytes = 64 << 20

	// clients is the number of sessions that share a load. Each has one request in flight.
	clients = 6
	// smallValue is the size of a value, in bytes, where a workload names none.
	smallValue = 100
	// maxParallel bounds the sessions that are opened or closed at once. ZooKeeper's listen backlog is 50.
	maxParallel = 30
	// opsPerMulti is how many znodes one request creates or deletes, and bytesPerMulti bounds their data.
	opsPerMulti   = 500
	bytesPerMulti = 500_000
	// watchesPerRequest makes a setWatches about as large as those of Java's client, 128 KiB.
	watchesPerRequest = 5000
	// setsPerBurst is how many sets the writer may be ahead of its watchers.
	setsPerBurst = 50
	// minDeleted is the least number of znodes that a round of deleteall deletes.
	minDeleted = 10_000

	// snapshotBytes is how much log Gopherwood writes between two snapshots.
	snapshotBytes = 64 << 20
	// largeValue is the size from which a round of sets writes a multiple of snapshotBytes.
	largeValue = 10_000

	// historyDelay is longer than Gopherwood waits before it writes a change to the history.
	historyDelay = 1100 * time.Millisecond
	// An ensemble is quiet when it has used less than quietCPU in quietStep. maxSettle bounds the wait for that.
	quietStep = 30 * time.Millisecond
	quietCPU  = quietStep / 10
	maxSettle = 15 * time.Second
)
