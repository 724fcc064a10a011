package cutover

import "time"

const (
	// pollInterval is how often the leader is asked for its status.
	pollInterval = 20 * time.Millisecond
	// downPollInterval is how often a ZooKeeper is probed while it is being stopped.
	downPollInterval = 10 * time.Millisecond
	// electionPollInterval is how often restarted ZooKeepers are asked whether they have a leader.
	electionPollInterval = 500 * time.Millisecond
	// maxSwitchTries bounds how often a cutover by stopping begins again by itself.
	maxSwitchTries = 5
	// electionWait is how long either side may take to elect a leader.
	electionWait = 10 * time.Second
	// linkWait is how long a new leader may take to connect to ZooKeeper's.
	linkWait = 5 * time.Second
	// memberWait is how long a new leader may take to hear from all members, and a member to begin voting.
	memberWait = 2 * time.Second
	// joinTimeout is how long the new servers may take to be ready to vote at ZooKeeper.
	joinTimeout = 30 * time.Second
	// joinRenewal is how often the lease on a join is renewed.
	joinRenewal = 5 * time.Second
	// joinExpiry is how long an abandoned join may last: its lease, and some slack.
	joinExpiry = 40 * time.Second
	// rescueWait is how long the new servers vote at a ZooKeeper without a leader, in case it waits for them. ZooKeeper
	// pauses for up to a minute between two rounds of an election.
	rescueWait = 70 * time.Second
	// reconfigLead is how long before ZooKeeper's next ping the reconfig is sent, so that it is committed by then.
	reconfigLead = 500 * time.Millisecond
	// maxPingWait bounds the wait for that moment.
	maxPingWait = 5 * time.Second
	// reconfigTimeout is how long ZooKeeper may take for a change of its members.
	reconfigTimeout = 30 * time.Second
	// lostReplyWait is how long a reconfig whose reply was lost may still be on its way to ZooKeeper's leader. If the new
	// servers stopped voting before it gets there, ZooKeeper would have no quorum.
	lostReplyWait = 10 * time.Second
	// promiseWait is how long the state "elected" may last before the operator is told of the possible causes.
	promiseWait = 10 * time.Second
	// restartWait is how long restarted ZooKeepers may take to be followed again.
	restartWait = 2 * time.Minute
	// stopWait is how long a ZooKeeper may still answer after its stop command has ended.
	stopWait = 30 * time.Second
	// flushWait is how long a ZooKeeper may take to write what it has received to disk.
	flushWait = time.Second
	// cleanupTimeout bounds a request that is made after the command's context has ended.
	cleanupTimeout = 5 * time.Second
	// restoreTimeout bounds starting ZooKeeper again after the command's context has ended.
	restoreTimeout = time.Minute
	// srvrTimeout is how long a ZooKeeper may take to answer srvr.
	srvrTimeout = 3 * time.Second
	// probeTimeout bounds a preflight session on ZooKeeper: up to four writes, on disks that may be slow.
	probeTimeout = 25 * time.Second
	// closeTimeout is how long the session of a reconfig may take to reconnect, so that it can be closed.
	closeTimeout = 4 * time.Second
	// preflightTimeout is how long a member may take for its preflight checks. They take some tens of round trips to
	// the old servers, and have to end before the admin port times the request out.
	preflightTimeout = 100 * time.Second

	// shortestSession and longestSession are asked for to learn ZooKeeper's limits on session timeouts. A probe that is
	// killed leaves its session for as long as was granted, so longestSession is not larger.
	shortestSession = 10 * time.Millisecond
	longestSession  = time.Hour
	// usualSession is asked for by all other probes.
	usualSession = 10 * time.Second

	// maxManifestBytes bounds the manifest of an export.
	maxManifestBytes = 1 << 20
)
