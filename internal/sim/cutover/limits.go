package cutover

import (
	"time"

	"gopherwood/internal/sim/bubble"
)

// The size of a run.
const (
	// servers is the size of each ensemble.
	servers = 3
	// actionsPerSeed is how many operator actions a seed draws.
	actionsPerSeed = 7
	// recentWrites is how many earlier writes are looked up whenever a write is acknowledged.
	recentWrites = 8
	// maxRemedies bounds the remedies that lead back to a serving system.
	maxRemedies = 8
	// maxSegmentsPerStep is far more network traffic than this load can cause.
	maxSegmentsPerStep = 5000
	// maxFileBytes bounds an exported snapshot.
	maxFileBytes = 16 << 20
	// wholeLog lets a ZooKeeper send a DIFF of any length that its log allows.
	wholeLog = 1 << 30
)

// The new servers have the limits of ZooKeeper's sample configuration, in ticks of two seconds.
const (
	initLimit = 10
	syncLimit = 5
)

// Durations, all in virtual time.
const (
	// stepEvery is how often processes are supervised, and faults end.
	stepEvery = bubble.StepEvery
	// minLatency keeps two servers that answer each other endlessly from stopping virtual time.
	minLatency = 200 * time.Microsecond
	// maxStartTime bounds how long a ZooKeeper takes to open its ports.
	maxStartTime = 1500 * time.Millisecond
	// maxHookTime bounds how long a hook takes.
	maxHookTime = 300 * time.Millisecond
	// maxDowntime bounds how long a crashed server stays down.
	maxDowntime = 4 * time.Second
	// commandTimeout is the operator's patience with one command, and cleanupTimeout how long that may go on afterwards.
	commandTimeout = 40 * time.Second
	cleanupTimeout = 45 * time.Second
	// slowCommandTimeout replaces commandTimeout during a slowness.
	slowCommandTimeout = 2 * time.Minute
	// askTimeout bounds one question for a server's status, as in the command line.
	askTimeout = 3 * time.Second
	// leaderPoll is how often a command looks for the leader during an election.
	leaderPoll = 100 * time.Millisecond
	// dialTimeout bounds a command's connection attempt to an old server.
	dialTimeout = 5 * time.Second
	// recoverWithin is how long a system without faults gets before the operator applies a remedy.
	recoverWithin = 15 * time.Second
	// reportWithin is how long a second ensemble may lead unreported.
	reportWithin = 30 * time.Second
	// rememberWithin is how long a server has to serve before finish to remember the old servers after it.
	rememberWithin = 11 * time.Second
	// blockedWithin is how long writes may fail before the status has to say why.
	blockedWithin = 20 * time.Second
	// fenceLead is how long before an election the new servers must have been able to reach the old ones to prevent it.
	fenceLead = 3 * time.Second
	// sessionTimeout is that of all clients, and writeTimeout how long they wait before they open another session.
	sessionTimeout = 6 * time.Second
	writeTimeout   = 4 * time.Second
	// maxThinkTime bounds a client's pause between writes.
	maxThinkTime = 600 * time.Millisecond
)
