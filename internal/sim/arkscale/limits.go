package arkscale

import "time"

// As in packages storage and routing.
const (
	beatEvery = 60 * time.Millisecond
	beatGap   = 5 * time.Millisecond
	lease     = 300 * time.Millisecond
	pollTime  = 10 * time.Second
	pollGrace = 2 * time.Second
	pollPause = 20 * time.Millisecond
)

const (
	metadataServers = 3
	latency         = 100 * time.Microsecond // one way

	diskBytes    = 16 << 40
	replicaBytes = 256 << 20
	moveTime     = 2500 * time.Millisecond // to fill a new replica; other resyncs end at once

	healAfter    = 5 * time.Second
	failoverTime = 3 * time.Second  // that is measured after a server has died, or the leader
	quietTime    = 4 * time.Second  // without reports or inventory requests, after which the cluster is idle
	maxWait      = 10 * time.Minute // for any condition
)
