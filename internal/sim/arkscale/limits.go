package arkscale

import "time"

// As in packages storage and routing.
const (
	lease     = 300 * time.Millisecond
	pollTime  = 10 * time.Second
	pollGrace = 2 * time.Second
	pollPause = 20 * time.Millisecond
)

const (
	metadataServers = 3
	latency         = 100 * time.Microsecond // one way

	// The time that a metadata server needs for what it receives. These fit the measured CPU time of 180 servers'
	// heartbeats: 0.22 CPUs with report sets, and 5.7 with all reports.
	readCost = 30 * time.Microsecond
	byteCost = 53 * time.Nanosecond
	sendCost = 15 * time.Nanosecond // for each byte that it sends, which fits routing updates

	// A leader's requests wait for shortPause, and then it is cut off for longPause, which leads to an election.
	shortPause, longPause = time.Second, 3 * time.Second

	diskBytes    = 16 << 40
	replicaBytes = 256 << 20
	moveTime     = 2500 * time.Millisecond // to fill a new replica; other resyncs end at once

	healAfter    = 5 * time.Second
	failoverTime = 3 * time.Second  // that is measured after a server has died, or the leader
	quietTime    = 4 * time.Second  // without reports or inventory requests, after which the cluster is idle
	maxWait      = 10 * time.Minute // for any condition
)
