package client

import "time"

const (
	// Forever is the Config.Timeout of a client that waits out any outage.
	Forever = 100 * 365 * 24 * time.Hour
	// DialTime is how long Dial waits for a server.
	DialTime = 10 * time.Second

	defaultTimeout = time.Minute
	remembered     = time.Minute      // for as long storage remembers what it has done
	longestTurn    = 70 * time.Second // of an appender that has died

	orders       = 64               // commands for the metadata servers, under way
	channels     = 1021             // writes of chunks, under way: a prime, so that they spread
	aliveEvery   = 10 * time.Second // a session ends after a minute of silence
	pinEvery     = 5 * time.Second  // a removed file can be pinned for 30 seconds
	longestLease = time.Minute      // of a write that has been sent
	closeDelay   = 50 * time.Millisecond
	closeCommits = 8 // times the duration of the last command, for which Close waits beyond DialTime
	sessionTries = 4 // that may turn out to have ended, for one command

	busyRequests = 20 // commands in pinEvery, from which on a client looks for the leader
	findTime     = 500 * time.Millisecond

	maxDrafts = 64      // files that are made ahead for WriteFile
	wholeGate = 1 << 30 // more than a file has writes under way

	minWindow    = 256 << 10       // bytes of bulk data in flight below which another transfer may always start
	windowTime   = 3 * time.Second // in which the data in flight should arrive
	stuckTime    = 2 * time.Second // without moving a byte, after which a transfer no longer counts as in flight
	windowGrowth = 8               // bytes by which a window grows at most for each byte delivered

	slowAttempts = 3               // that may fail, however long each takes, before an operation does
	readTry      = 2 * time.Second // without progress, before another replica is asked
	firstWait    = 5 * time.Millisecond
	longWait     = 200 * time.Millisecond
	lockPoll     = 100 * time.Millisecond // at most, between two looks at a lock
)
