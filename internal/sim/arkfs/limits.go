package arkfs

import (
	"time"

	"gopherwood/internal/ark/metadata/leader"
)

// The size of a run.
const (
	// metadataServers is how many of the servers, from ID 1 on, keep metadata.
	metadataServers = 3
	// maxServers and maxDisks bound the servers at bootstrap, and the disks of each.
	maxServers = 5
	maxDisks   = 2
	// maxGrownDisks is how many disks are enough for one operation to stop adding servers.
	maxGrownDisks = 12
	// maxRacks bounds the rack labels.
	maxRacks = 4
	// diskBytes is the capacity of the smallest disk, which no run fills. Others are up to maxCapacityRatio times as large.
	diskBytes        = 1 << 40
	maxCapacityRatio = 3
	// replicas is the replication factor, except before it is raised.
	replicas = 3
	// clientCount is how many clients generate load.
	clientCount = 3
	// actionsPerSeed is how many actions a seed draws.
	actionsPerSeed = 2
	// followUpOneIn is the share of elastic seeds that draw a second action.
	followUpOneIn = 4
	// settledFiles is how many files an elastic seed writes first, for the audit of the disks.
	settledFiles = 3
	// maxFiles bounds the files that one client keeps changing.
	maxFiles = 6
	// maxChunks bounds the length of a file.
	maxChunks = 4
	// maxEdits bounds the writes through one open file.
	maxEdits = 4
	// readsInARow is how many reads a client makes without a pause.
	readsInARow = 3
	// maxBatch bounds the files or ranges of one batched read.
	maxBatch = 4
	// maxVictims bounds the files that one action corrupts.
	maxVictims = 4
	// maxCachedRows bounds the rows that a chunk table keeps in memory, in the runs that limit them.
	maxCachedRows = 8
	// maxSyncsBeforeStall covers the syncs of a flush and of the compaction after it.
	maxSyncsBeforeStall = 4
	// patternBytes is how many random bytes identify a place in a file.
	patternBytes = 16
	// scanBytes is how much of a block file is searched at a time. So many zeros mark the end of its used part.
	scanBytes = 1 << 20
)

// Durations, all in virtual time.
const (
	// minLatency keeps two servers that answer each other endlessly from stopping virtual time.
	minLatency = 200 * time.Microsecond
	// restartDelay is the supervisor's pause before it restarts a process that has exited.
	restartDelay = 500 * time.Millisecond
	// maxFaultGap and maxFaultTime bound the time between background faults, and their duration.
	maxFaultGap  = 1500 * time.Millisecond
	maxFaultTime = 2 * time.Second
	// maxDelay bounds the latency that a slow network adds.
	maxDelay = 200 * time.Millisecond
	// maxDiskDelay bounds the latency that a slow metadata disk adds.
	maxDiskDelay = time.Second
	// corruptionPoll is how often a process asks its server whether a database is corrupt.
	corruptionPoll = time.Second
	// maxPause bounds the time between the steps of an action. It is enough to evict a server and write without it.
	maxPause = 2500 * time.Millisecond
	// maxThinkTime bounds a client's pause between operations.
	maxThinkTime = 300 * time.Millisecond
	// commandTimeout bounds one request of the operator.
	commandTimeout = 10 * time.Second
	// statusTimeout bounds a poll of the status, during which no fault ends and no server is restarted.
	statusTimeout = time.Second
	// convergeWithin is how long anything may take without faults.
	convergeWithin = 90 * time.Second
	// promoteAfter is how long a chain is unavailable, with all servers running, before the operator promotes.
	promoteAfter = 4 * time.Second
	// reportWithin is how long the metadata servers may take to learn what a storage server knows.
	reportWithin = time.Second
	// scrubWithin is enough for a complete scrub pass to begin and end.
	scrubWithin = 35 * time.Second
	// shortTrash ends before keepRemoved, so removed files are collected at about the same time as without a trash.
	shortTrash = time.Second
	// quotaRounds of quotaSteps changes by each client precede a recount. quotaFiles is a limit that they reach.
	quotaRounds, quotaSteps, quotaFiles = 2, 8, 5
	// keepRemoved is the delay of garbage collection.
	keepRemoved = 2 * time.Second
	// moveBeginsWithin is how long the first move of an operation is waited for.
	moveBeginsWithin = 5 * time.Second
	// maxMoveTime bounds the time from the first move to an interruption.
	maxMoveTime = time.Second
	// lastHeartbeat is how long before its crash a server may have been heard last.
	lastHeartbeat = 200 * time.Millisecond
	// evictedWithin is how long after a fault a server may be evicted for it.
	evictedWithin = 2*leader.MaxLease + reportWithin
	// progressWithin bounds a write while a server is half broken, and namedWithin the time until the status says so.
	progressWithin, namedWithin = 10 * time.Second, 20 * time.Second
	// calmTime is how long the failure detector needs to take complaints about a server that has returned.
	calmTime = 3 * time.Second
	// auditEvery is the time between audits of the disks, until deletedWithin after a replica has been retired.
	auditEvery    = 500 * time.Millisecond
	deletedWithin = 200 * time.Millisecond
)

// The workloads on shared files.
const (
	// sharingOneIn is the share of ordinary seeds that begin with them. As many run the buffered writers.
	sharingOneIn = 8
	// peerCount is how many clients take part in all of them, and victimCount how many more one of them loses.
	peerCount   = 3
	victimCount = 3
	// The steps of each client.
	truncateSteps   = 30
	counterSteps    = 5
	appendSteps     = 12
	exclusiveRounds = 6
	removedReads    = 4
	smallSteps      = 24
	nameRounds      = 3
	// jobFiles are in each version of a dataset, and pressureWriters write while a disk is full.
	jobFiles, pressureWriters = 6, 3
	// Each client changes names in nameBursts bursts of up to maxBurst changes, up to maxBurstGap apart.
	nameBursts, maxBurst = 2, 3
	maxBurstGap          = 5 * time.Second
	// maxNameTimeouts bounds the changes of one round that may time out. Each doubles the search for a linearization.
	maxNameTimeouts = 3
	// maxFreeze bounds the time for which a holder of leases on names is cut off.
	maxFreeze = 6 * time.Second
	// deadHolderDelay bounds the time for which a dead one delays another client.
	deadHolderDelay = 2 * time.Second
	// maxDrift bounds the error in the rate of a client's clock. Leases on names tolerate a fifth.
	maxDrift = 0.19
	// maxCacheShift bounds the binary logarithm of the chunks that a cache holds.
	maxCacheShift = 8
	// callLatencies is about how many network latencies a write or a truncation takes.
	callLatencies = 12
	// busyTime is about how long the clients are busy, before they wait for sessions to expire.
	busyTime = 8 * time.Second
	// sharedKeepRemoved is keepRemoved as in production, where it leaves readers the time to pin their files.
	sharedKeepRemoved = 30 * time.Second
	// expiryWithin is how long a session may outlive its client, as each new leader starts its timeout again.
	expiryWithin = 4 * leader.SessionTimeout
	// workloadsWithin bounds them all.
	workloadsWithin = 2 * expiryWithin
)

// The buffered writers.
const (
	// mishapsPerSeed is how many mishaps a seed draws, and writersPerMishap how many files each one strikes.
	mishapsPerSeed   = 2
	writersPerMishap = 3
	// bufferedChunks is about how many chunks a writer writes after its last sync.
	bufferedChunks = 8
	// softTimeout is that of a writer that gives up when it is cut off.
	softTimeout = 5 * time.Second
	// maxStoppedTime and maxFrozenTime bound an outage beyond the timeout of sessions. Frozen servers cost CPU time.
	maxStoppedTime = 10 * time.Minute
	maxFrozenTime  = 20 * time.Second
)

// The snapshots and clones.
const (
	// versionMounts change firstVersionFiles files, and further ones, in versionSteps steps.
	versionMounts, firstVersionFiles, versionSteps = 2, 4, 24
	// One run in restoreOneIn restores a backup, and takes stepsAroundRestore steps before and after that.
	restoreOneIn, stepsAroundRestore = 4, 8
	// paddingLinks are more entries than one command copies.
	paddingLinks = 70
	// changesDuringCopy are made while a snapshot is.
	changesDuringCopy = 3
	// copyRoundTrips is about how many requests a copy or a first write takes.
	copyRoundTrips = 8
)

// The pairs of faults.
const (
	// The first fault occurs up to maxRepeats times before it stays. maxRepeatTime bounds each time, and each pause.
	maxRepeats    = 3
	maxRepeatTime = 10 * time.Second
	// pairWriteEvery is the pause between the writes of a host to a chain. One that takes stalledAfter has stalled.
	pairWriteEvery, stalledAfter = 2 * time.Second, 7 * time.Second
	// slowStalledAfter applies instead to a chain with a very slow disk, where a write that succeeds takes several syncs.
	slowStalledAfter = 18 * time.Second
	// pairStatusTimeout leaves the time to pass over a metadata server that does not respond.
	pairStatusTimeout = 3 * time.Second
	// The service must be right for steadyFor. That must begin within adaptsWithin of a change of the faults, and within
	// returnsWithin of their end.
	steadyFor, adaptsWithin, returnsWithin = 11 * time.Second, 20 * time.Second, 8 * time.Second
)

// slowChunksPerSecond are the bandwidth limits during an operation.
var slowChunksPerSecond = []int64{2, 4, 16}
