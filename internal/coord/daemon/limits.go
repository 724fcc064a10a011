package daemon

import (
	"time"

	"gopherwood/internal/coord/history/historyapi"
)

// Connection limits that apply where Config has none.
const (
	DefaultAdminConns    = 2 * historyapi.MaxWaiting
	DefaultMetricsConns  = 64
	DefaultElectionConns = 64
)

const (
	// bindRetries is ZooKeeper's default of electionPortBindRetry.
	bindRetries = 3
	// bindPause is the pause between two attempts to bind the peer port.
	bindPause = time.Second
	// portRetry is the pause between two attempts to bind a port that is opened while the server runs.
	portRetry = time.Second
	// adminTimeout bounds a request to the admin port; profiles take long.
	adminTimeout = 2 * time.Minute
	// adminIdle is how long a connection to the admin port may be idle (admin.idleTimeout).
	adminIdle = 30 * time.Second
	// followTimeout is how long a ZooKeeper server may take to answer a connection.
	followTimeout = 5 * time.Second
	// servingPoll is how often hasData checks whether the server has its data.
	servingPoll = 50 * time.Millisecond
)

const (
	// defaultSyncLimit, in ticks, is that of ZooKeeper's sample configuration.
	defaultSyncLimit = 5
	// minSyncLimit bounds tickTime times syncLimit from below, so that a short tick does not make a server exit for a brief stall.
	minSyncLimit = time.Second
	// graceElections is for how many election timeouts new clients wait for a leader.
	graceElections = 3
)
