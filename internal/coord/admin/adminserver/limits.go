package adminserver

import "time"

// DefaultInterval: the admin port gives out one snapshot in this time (admin.rateLimiterIntervalInMS).
const DefaultInterval = 5 * time.Minute

const (
	// topShown is how many of each list of the top talkers are shown if the request does not say.
	topShown = 10

	// maxListed bounds the sessions, paths or watches that one answer lists, and maxListedBytes the size of its paths.
	maxListed      = 100_000
	maxListedBytes = 4 << 20

	// maxPathLabelBytes bounds a path in a metric's label.
	maxPathLabelBytes = 256

	// maxCredentials bounds the Authorization headers of a request.
	maxCredentials = 16
	// passwordMemory is how long a correct SASL password need not be checked again, and maxPasswords bounds those.
	passwordMemory = 10 * time.Second
	maxPasswords   = 1024

	// maxEcho bounds what an answer repeats of its request.
	maxEcho = 128

	// stageBytes is how much of a snapshot that is restored goes into one command. One such command is under way at a
	// time: the origin stream has room for more than that, so that the server's clients go on writing.
	stageBytes = 1 << 20

	// restoreStall is how long a restore waits for a step: more of its snapshot to come, or a command to be applied.
	// stageRetry is the pause while the replica takes no commands.
	restoreStall = 30 * time.Second
	stageRetry   = 10 * time.Millisecond

	// snapshotBarrierTimeout is how long the snapshot command waits for a quorum: enough for a failover.
	snapshotBarrierTimeout = 5 * time.Second

	// rivalEvery is how often ZooKeeper's old servers are asked whether one leads again. One that did lead counts as leading
	// until it has not answered rivalSilences times in a row: it may be busy.
	rivalEvery    = 5 * time.Second
	rivalSilences = 3
	// rivalConfirm is how long after its first answer one has to lead still: more than half of ZooKeeper's usual tickTime.
	rivalConfirm = 2 * time.Second
	// rivalWatch is for how long they are asked after "migrate finish". Their hosts may be reused.
	rivalWatch = 7 * 24 * time.Hour
	// maxExports bounds the backups and log dumps at a time, but for those of the server's owner. Each holds on to a state.
	maxExports = 4
	// maxOldServersBytes bounds the file that lists them.
	maxOldServersBytes = 256 << 10
	// preflightBarrier is how long a preflight waits for this server to catch up with ZooKeeper.
	preflightBarrier = 3 * time.Second
)

// maxReadyCommitWait is how long a Java client with a session of 30 s waits for each of three servers.
const maxReadyCommitWait = 10 * time.Second

// restoreMemoryFactor is the memory that restoring a snapshot may need, in multiples of its size: it is staged, and loaded
// beside the state.
const restoreMemoryFactor = 4

const (
	// pathsPerLock is how many paths are checked against the ACLs while writes wait.
	pathsPerLock = 1000
	// archiveAuditPeriod is how often the audit log notes that an archiver is reading, for up to maxArchivers of them.
	archiveAuditPeriod = time.Minute
	maxArchivers       = 1000
)

// maxShedBodyBytes bounds the request of shed_connections.
const maxShedBodyBytes = 4 << 10
