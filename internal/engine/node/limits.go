package node

// The bounds of the package. How long a tick is, is the driver's matter; the numbers are meant for 20 ms.
const (
	// maxEntryBytes ends a batch: the leader closes an entry once it holds that much. One command may exceed it alone.
	maxEntryBytes = 512 << 10
	// defaultInflight is Config.Inflight: one batch gathers while the one before it is under way. With two, batches were smaller, commands cost
	// an eighth more processor time, and waited longer.
	defaultInflight = 1
	// eagerEntryBytes lets one more batch go although Config.Inflight are under way.
	eagerEntryBytes = 16 << 10
	// hardInflightEntries bounds what eagerEntryBytes allows.
	hardInflightEntries = 16
	// maxBatchWaitMs lets one more batch go when the last one has been in flight for that long, so that a command does not
	// wait for two slow round trips or syncs. maxInflightEntries bounds what that allows.
	maxBatchWaitMs     = 20
	maxInflightEntries = 1024
	// MaxIntakeBytes bounds the commands that wait at a leader. An origin has at most MaxOriginBytes unacknowledged, so that
	// seven full origins still fit.
	MaxIntakeBytes = 64 << 20
	// MaxOriginBytes bounds an origin's commands that are submitted and not yet applied. The driver stops taking proposals there.
	MaxOriginBytes = 8 << 20
	// originWindowBytes is how much of that is on its way to another member that leads; one chunk in any case.
	originWindowBytes = 1 << 20
	// retransmitTicks is how long an origin waits for progress before it sends everything unacknowledged again, and how
	// long a barrier waits for its ReadIndex before it asks again.
	retransmitTicks = 25
	// maxPatience is how often that time doubles.
	maxPatience = 4
	// ReadLeaseMs is the length of a leader's lease. A new leader waits for twice as long.
	ReadLeaseMs = 10
	// appendDelayMs is how long an append that no commit waits for is delayed, unless delayedBytes of entries gather. A
	// follower's appends are not delayed for servingMs after a request of its own.
	appendDelayMs = 5
	delayedBytes  = 64 << 10
	servingMs     = 20
	// maxBarrierRequests bounds the ReadIndex requests in flight.
	maxBarrierRequests = 256
	// maxBarrierWaiters bounds the barriers that wait: for a request, for its answer, or for their index to be applied.
	maxBarrierWaiters = 1 << 16
	// maxQueuedMessages and maxQueuedMessageBytes bound the datagrams that wait for an Applier; more are dropped.
	maxQueuedMessages     = 4096
	maxQueuedMessageBytes = 16 << 20
	// keptJobSteps bounds the memory that is kept from one Job for the next.
	keptJobSteps = 4096
	// idleHeartbeats is how many heartbeats an idle leader sends in an election timeout at least.
	idleHeartbeats = 5
	// responsiveHeartbeats is how many heartbeats a member may leave unanswered and still be preferred as the next leader.
	responsiveHeartbeats = 3
	// exportRetryTicks is the pause after an export could not be sent: each attempt reads a whole database.
	exportRetryTicks = 100
	// exportRefusedTicks is the pause after its receiver could not store it.
	exportRefusedTicks = 1500
	// maxMembers bounds the members of an ensemble, apart from those that are about to replace a voter.
	maxMembers = 64
	// maxReports bounds the reports that are kept: those of members, and of servers that this member does not know yet.
	maxReports = 2 * maxMembers
	// maxAnchorSearch is how many entries at the end of the log are searched for one with data.
	maxAnchorSearch = 16
	// keptDigests is how many of its last digests a member keeps and reports.
	keptDigests = 4
	// disputeTimeouts is for how many election timeouts a member that differs from the leader waits for a majority.
	disputeTimeouts = 4
	// maxGuests bounds the learners that nobody has made a part of the ensemble yet.
	maxGuests = 16
	// guestGoneTicks is how long such a one may be silent before it is forgotten.
	guestGoneTicks = 3000
	// joinCatchUpEntries is how near to the leader's last index a learner must be to become a voter.
	joinCatchUpEntries = 1024

	// calmTicks is for how long the members must have applied no more than calmCommands, and written no more than calmBytes, for the times to be called calm.
	calmTicks    = 25
	calmCommands = 100
	calmBytes    = 1 << 20
	// calmShare of the log that otherwise makes a snapshot makes one in calm times, if it holds a command for each bytesPerCalmCommand of that log: with
	// 64 MiB, 32,768 commands, which take a restart up to a tenth of a second.
	calmShare           = 16
	bytesPerCalmCommand = 2 << 10

	// diskWindowTicks is the least time for which a slow write counts as the disk's latency.
	diskWindowTicks = 500
	// slowDiskMs is the latency from which a member applies committed entries without waiting for its own disk.
	slowDiskMs = 10
	// fasterDiskFactor is how much faster than a stalled write other disks must be to count as better.
	fasterDiskFactor = 4
	// keptRoundTrips is how many samples a round-trip time is taken from.
	keptRoundTrips = 3
	// reportHeartbeats bounds the time between two reports, and a member that has missed missedReports is absent.
	reportHeartbeats = 10
	missedReports    = 3
	// largeMessageBytes is the size from which a message is not sent again while it may be in transit.
	largeMessageBytes = 16 << 10
	// queuedSyncLimits is for how many sync limits a large command is not sent again while the leader's entries are
	// arriving.
	queuedSyncLimits = 3
	// electionStepWrites is how many writes of a quorum one step of an election may take: the write that is in flight, that
	// of the vote, and one to spare.
	electionStepWrites = 3
	// maxElectionDoublings bounds the backoff after failed terms, as Config.SyncLimitTicks does.
	maxElectionDoublings = 16

	// blockedConnections is how many connections in a row must have ended without progress for a link to be blocked.
	blockedConnections = 3
	// lastingConnectionTimeouts is after how many election timeouts a connection has lasted, and the count starts over.
	lastingConnectionTimeouts = 10
	// blockedNoticeTimeouts is for how many election timeouts a notice about that counts.
	blockedNoticeTimeouts = 2

	// withheldLogTimeouts is how many election timeouts pass before the leader repeats why a preferred voter does not
	// lead.
	withheldLogTimeouts = 600

	// MaxPriority bounds Config.Priority in both directions.
	MaxPriority = 1000
	// probationTimeouts is for how many election timeouts a voter must be fit before it gets leadership for its priority. That
	// doubles, up to maxProbationDoublings times, while such transfers don't last for lastingTimeouts.
	probationTimeouts     = 10
	maxProbationDoublings = 6
	lastingTimeouts       = 60
	// standBackTimeouts is for how many election timeouts a voter with a negative priority waits for another one to win.
	standBackTimeouts = 4

	// clockToleranceMs is how far two clocks may differ and still agree.
	clockToleranceMs = 1000
	// maxReportedMs bounds the times in a report, so that sums of them do not overflow.
	maxReportedMs = 1 << 56
	// clockStepMs is how far the wall clock may move against the monotonic one before it is compared with the others again.
	clockStepMs = 100
	// driftDivisor: a reading of another member's clock loses that fraction of its age in precision.
	driftDivisor = 2000
	// maxStepBackMs is how far a leader's clock may be behind the last stamp, and still repeat that stamp. Further behind,
	// the last stamp was wrong, and the leader stamps its clock.
	maxStepBackMs = 2 * clockToleranceMs

	// maxInspectBytes bounds what Log reads at a time.
	maxInspectBytes = 16 << 20

	// Raft's own bounds (raft.Config).
	raftMaxSizePerMsg       = 1 << 20
	raftMaxInflightMsgs     = 1 << 16 // a follower with a slow disk needs the entries of a whole sync
	raftMaxInflightBytes    = 32 << 20
	raftMaxUncommittedBytes = 64 << 20
	raftMaxApplyBytes       = 2 << 20
)
