package cutover

import "time"

const (
	// pollInterval is how often the leader is asked for its status.
	pollInterval = 20 * time.Millisecond
	// downPollInterval is how often a standalone ZooKeeper is probed while it is being stopped.
	downPollInterval = 10 * time.Millisecond
	// followPollInterval is how often the leader is asked whether it follows restarted ZooKeepers.
	followPollInterval = time.Second
	// maxSwitchTries bounds how often a cutover by stopping begins again by itself.
	maxSwitchTries = 5
	// joinTimeout is how long the new servers may take to be ready to vote at ZooKeeper.
	joinTimeout = 30 * time.Second
	// reconfigTimeout is how long ZooKeeper may take for a change of its members.
	reconfigTimeout = 30 * time.Second
	// lostReplyWait is how long a reconfig whose reply was lost may still be on its way to ZooKeeper's leader. If the new
	// servers stopped voting before it gets there, ZooKeeper would have no quorum.
	lostReplyWait = 10 * time.Second
	// flushWait is how long a ZooKeeper may take to write what it has received to disk.
	flushWait = time.Second
	// srvrTimeout is how long a ZooKeeper may take to answer srvr.
	srvrTimeout = 3 * time.Second
)
