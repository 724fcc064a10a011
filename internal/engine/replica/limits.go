package replica

import (
	"cmp"
	"time"
)

// The bounds of the driver.
const (

	// maxInbox bounds the messages from other members that wait for the loop; then their connections wait.
	maxInbox = 4096
	// maxInboxBytes bounds what they hold; one message more may be taken.
	maxInboxBytes = 64 << 20
	// maxChunkBytes cuts this server's commands into chunks; a chunk is one message to the leader.
	maxChunkBytes = 256 << 10
	// maxOvertakingBytes bounds what TryPropose puts ahead of one caller that waits for room, but for its last command.
	maxOvertakingBytes = 256 << 10
	// MaxCommandBytes bounds one command.
	MaxCommandBytes = 4 << 20
	// defaultTick is the step of logical time.
	defaultTick = 20 * time.Millisecond
	// defaultElectionTicks is Config.ElectionTimeout, which is at least minElectionTicks. A heartbeat goes out every
	// maxHeartbeatTicks, and at least heartbeatsPerElection times in an election timeout.
	defaultElectionTicks  = 50
	minElectionTicks      = 10
	maxHeartbeatTicks     = 5
	heartbeatsPerElection = 5
	// defaultSyncLimit is Config.SyncLimit: that of ZooKeeper's sample configuration.
	defaultSyncLimit = 10 * time.Second
	// minPeerTimeout bounds from below how long a handshake between members may take, and half of that of a write.
	minPeerTimeout = 5 * time.Second
	// defaultApplyTimeout is Config.ApplyTimeout.
	defaultApplyTimeout = 5 * time.Second
	// applyChecks is how often in Config.ApplyTimeout the command in Apply is looked at.
	applyChecks = 5
	// maxTimeAhead is how far the log's time may be ahead of the clock before it counts as wrong. Less heals by itself.
	maxTimeAhead = 5 * time.Second
	// Status waits statusPatience for a loop that is in the state machine, and statusTimeout for one that is busy otherwise.
	statusPatience = 100 * time.Millisecond
	statusTimeout  = time.Second
	// provenLeaderTicks is added to the two election timeouts for which a leader keeps its role without a quorum.
	provenLeaderTicks = 10
	// watermarkEvery is how often the log's durable watermark is written while it moves. After a log write of slowSync or more
	// the pause is watermarkRest times that write, up to maxWatermarkEvery.
	slowSync          = 20 * time.Millisecond
	watermarkEvery    = 100 * time.Millisecond
	watermarkRest     = 50
	maxWatermarkEvery = time.Minute
	// diskStallSyncLimits is for how many times Config.SyncLimit a log write may hang before a member that is not needed
	// stops. Until then it serves its clients, and a storage failover may end the stall.
	diskStallSyncLimits = 10
	// transferTicks is how often a transfer of leadership is begun anew, unless it is still in progress.
	transferTicks = 64
	// maxEarlyBarriers bounds the barriers that wait while the ensemble is being looked for.
	maxEarlyBarriers = 1 << 16
	// noSpaceRetry is the pause between tries to write when the disk is full, or the log has been deleted.
	noSpaceRetry = 500 * time.Millisecond
	// fileCheckEvery is how often a member checks that its files still exist.
	fileCheckEvery = time.Second
	// formEvery is how often a server that looks for its ensemble asks around.
	formEvery = 100 * time.Millisecond
	// formLogEvery is how often it says whom it waits for.
	formLogEvery = 10 * time.Second
	// joinAnyway is for how long a member is without a leader before it asks to join: it may have been removed.
	joinAnyway = 5 * time.Second
	// backupTries is how often a backup looks for the newest snapshot: each time a newer one may take its place before
	// it is open.
	backupTries = 5
	// backupElections is for how many election timeouts a backup waits for a leader, or how many times Config.SyncLimit
	// while a majority is connected.
	backupElections = 5
	// absentTicks is how long a server that may have an ensemble's data gets to answer before another ensemble begins.
	absentTicks = 100
	// silentTicks is the same for an observer that has accepted a connection, and so is known to be running.
	silentTicks = 1000

	// foreignMemory is how long the status names a server of another ensemble after it has tried to connect.
	foreignMemory = time.Minute
	// serviceMemory is the same for a server of another service, which tries twice a second.
	serviceMemory = 5 * time.Second
	// emptyViewTicks is how long a view that has written nothing gets to show that it does so too late.
	emptyViewTicks = 50
	// noQuorumAfter is how long a member is without a leader before its log names the remedies, and noQuorumEvery how
	// often it does.
	noQuorumAfter = 5 * time.Second
	noQuorumEvery = time.Minute
	// Server lists are looked at in rounds of joinEvery, or every quietListRounds while no edit is pending. Another
	// server's list counts for listExpiryRounds. A difference is logged after listWarnRounds, then every ten minutes.
	quietListRounds     = 4
	listExpiryRounds    = 4 * quietListRounds
	listWarnRounds      = 8
	listWarnAgainRounds = 2000
	// changePatienceTicks is how long a change of members waits for what holds it up, or half of Config.SyncLimit.
	changePatienceTicks = 250
	// founderTicks is how long a Joinable server that has just founded an ensemble waits to be told that it had one before. The
	// other servers dial it every half second.
	founderTicks = 40
	// The leader is asked for its commit index every stalenessIdleTicks, and with each heartbeat for stalenessWatchedFor after
	// a call of Staleness.
	stalenessIdleTicks  = 25
	stalenessWatchedFor = time.Minute
	// maxStrangers bounds the servers that are neither configured nor members and are answered nevertheless.
	maxStrangers = 16
	// joinEvery is how often a server that is not yet a member asks to become one.
	joinEvery = 300 * time.Millisecond
	// snapshotSleep is how much longer than its own work the writer of a snapshot rests while there is work, so that it
	// takes a sixth of a core.
	snapshotSleep = 5
	// snapshotStep is how much a snapshot's writer does between rests.
	snapshotStep = 256 << 10
	// snapshotBytesPerSecond bounds a snapshot on its way to another member.
	snapshotBytesPerSecond = 256 << 20
	// snapshotResendTicks is the pause after a snapshot file could not be sent.
	snapshotResendTicks = 50
)

// The bounds of a log segment.
const minSegmentBytes, maxSegmentBytes = 16 << 20, 64 << 20

// segmentBytesFor keeps a log small whose snapshots are frequent: it takes several segments, however little is in them.
func segmentBytesFor(snapshotBytes int64) int64 {
	return min(max(cmp.Or(snapshotBytes, maxSegmentBytes), minSegmentBytes), maxSegmentBytes)
}

// linkTestEvery is the pause between two tests of a link with large packets.
const linkTestEvery = 2 * time.Second
