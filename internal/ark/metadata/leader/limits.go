package leader

import (
	"time"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/topology"
)

// Times are the coordinator's timeouts. A storage server's lease lasts half of Evict from its heartbeat.
var Times = topology.Times{Evict: 600, Gather: 1500}

// DetectorTimes are the failure detector's timeouts.
var DetectorTimes = detector.Times{Settle: 1000, HoldOff: 5000, MaxPatience: 2 * MaxLease.Milliseconds()}

const (
	// SessionTimeout is how long a session lasts without a command.
	SessionTimeout = time.Minute
	// MaxLease is the longest lease, used on a congested network. Failover takes twice the lease.
	MaxLease = 2400 * time.Millisecond
	// SilentAfter is the time without a heartbeat after which a server counts as down.
	SilentAfter = 2 * time.Second
	// accessWait is how long restored metadata waits for the access settings of servers that have not reported.
	accessWait = 5 * time.Second
	// DefaultQuarantine is how long chunks are kept that a restore or a resync has left without a file.
	DefaultQuarantine = 7 * 24 * time.Hour
	// ReserveBytes of a disk are left for tables and for writes that have begun elsewhere.
	ReserveBytes = 256 << 20
	// MetadataReserveBytes of a metadata server's disk are left for the log, so that files can be removed.
	MetadataReserveBytes = 160 << 20
	// MetadataCopies times the size of the database is added to both reserves on that disk: for a snapshot that is sent or
	// received, and for the database that is made of it.
	MetadataCopies = 2
	// InlineReserveBytes of each metadata server's disk, and twice the room for those copies, are not used for inline data.
	InlineReserveBytes = 1 << 30
	// MaxInlineBytes bounds all inline data, and so what they add to a backup and to the refill of a server.
	MaxInlineBytes = 16 << 30

	growthShare = 4 // a table adds at least this fraction of the chains, which bounds the size of all tables

	decideEvery   = 20 * time.Millisecond
	maintainEvery = 100 * time.Millisecond // checks for expired sessions and new servers
	clockAhead    = 10 * time.Second       // how much cluster time a leader reserves at once
	clockRenew    = 8 * time.Second        // it reserves more when this much is left: a slower commit interrupts leases

	bootstrapPause = time.Second // after a failure

	maxTick          = time.Second            // a longer time between two readings of the leader's clock is a pause
	groupEvery       = 250 * time.Millisecond // between the leader's looks at the Raft group
	raftSilence      = 2 * time.Second        // after which a metadata server counts as left out of that group
	raftLag          = 15 * time.Second       // likewise, for which it has lacked a committed entry
	handoverPause    = 5 * time.Second        // between handovers of a leader that suspects itself; it doubles
	maxHandoverPause = 20 * time.Minute
	handoverTimeout  = 2 * time.Second
	maxNamedClients  = 8 // hosts that the status names for one problem

	refillBytes = 32 << 20 // free space beyond the reserve at which a full disk gets new files again

	maxChainUpdates = 1000 // chains per command

	movesPerDisk   = 4                      // concurrent moves from a disk, and to it; repairs count separately
	balanceAfter   = 3 * time.Second        // since the last disk change, so that servers started together fill together
	cancelAfter    = 10 * time.Second       // a move is cancelled when its destination is down for this long
	fullPause      = 5 * time.Minute        // without moves to a disk that one has filled, unless it gains space
	capacityMargin = 4                      // see capacity
	outageShare    = 3                      // more than 1/outageShare of the disks down is a mass outage
	planPerChain   = 100 * time.Microsecond // interval between plans, per chain, while replicas move
	idlePlanPause  = 20                     // multiplies that interval while only sizes change
	planEvery      = 2 * time.Second        // minimum interval while only sizes change
	probeEvery     = time.Second            // between probes of a new server that does not respond
	rateWindow     = 20 * time.Second       // over which the speed of moves is measured
	minRateWindow  = 3 * time.Second
	unknownFree    = 1 << 60 // free space assumed for a disk that does not report it

	leaseTrips       = 3                // round trips of a heartbeat that a lease should last
	leaseShrinkDelay = 30 * time.Second // without congestion, before leases get shorter

	epochGap = 1024 // between a new epoch and the last known one, if the clock is behind

	checkEvery   = time.Hour              // between background checks, if nothing has happened
	recheckEvery = 30 * time.Second       // between checks that find problems
	recheckDuty  = 100                    // or this multiple of the last check's duration, if longer
	checkPause   = time.Second            // minimum pause between checks
	checkDuty    = 10                     // and at least this multiple of the last check's duration
	checkRest    = 4                      // between the batches of a background check, as a multiple of their duration
	maxChecks    = 16                     // operators' checks, running or queued
	pollWait     = 200 * time.Millisecond // a poll waits this long for the result before it reports progress
	abandonAfter = 10 * time.Second       // a check that is not polled for this long is cancelled

	sweepEvery    = 500 * time.Millisecond // between scans for removed files
	sweepBatch    = 1000                   // inodes per batch
	sweepDirs     = 16                     // removed directories per batch
	sweepViews    = 16                     // views of the namespace per keepRemoved; a file is collected up to two of those intervals late
	maxPending    = 100_000                // files whose remaining chains are remembered
	retryDuty     = 10                     // the pause after a round that left many files, as a multiple of its duration
	maxRetryPause = time.Minute
	purgeTimeout  = 20 * time.Second // for a chain to remove chunks

	settleEvery        = 250 * time.Millisecond // between scans for unsettled files
	maxParallelSettles = 16                     // files settled concurrently
	trimGrace          = 2 * time.Second        // time for a truncating client to trim the file before the leader does
	settleTimeout      = time.Minute            // for one file

	evictEvery      = 100 * time.Millisecond // between looks at the caches
	evictBatch      = 128                    // files per command
	maxEvictionList = 250_000                // files that one scan of a cache yields
	evictRest       = 1                      // the pause after a scan, as a multiple of its duration
	rescanEvery     = time.Minute            // or rescanRest times that duration: a list is then out of date
	rescanRest      = 100

	minRecordTime = time.Hour // for which the record of an entry outlasts its period, which it also doubles

	trimEvery     = 100 * time.Millisecond // between looks at the space of the disks
	reportLag     = 500 * time.Millisecond // after which a disk has reported the space of collected garbage
	headroomShare = 5                      // the trash leaves this fraction of a disk free
	borrowBytes   = ReserveBytes / 2       // of the reserve, which writes may use until as much has been freed
	trashMargin   = 8 << 20                // that the trash frees beyond what a waiting write or move needs
	recordBytes   = 32                     // that a file takes in the database, without inline data
	maxSmallFile  = 64 << 10               // the largest file that is dropped for its records
	maxMeasured   = 10_000                 // files of the garbage whose space is looked up

	maxWeighed      = 200_000         // directories whose removals are told apart
	maxWeighedDepth = 16              // and their depth
	standOutShare   = 8               // one of several stands out if it has removed more than this fraction of their sum
	heavyRank       = 1               // entries up to this rank give way at once
	trimPatience    = 2 * time.Second // and the others after a need has lasted this long
	trimRest        = 10              // the pause after a search that has found nothing, as a multiple of its duration
	trimLogEvery    = time.Minute

	reclaimTime  = 40 * time.Second // for which writes wait for freed space; btrfs commits every 30 s
	lateFreeTime = 10 * time.Minute // after which the trash gives way again although that has had no effect

	promptPinTime   = time.Second     // see registry.pinTime; clients pin a file within 400 ms
	slowPinTime     = 7 * time.Second // those of version 0.5.0 within 5 s
	failoverPinTime = 4 * time.Second

	backupEvery   = time.Minute      // at most, while the metadata change
	backupRest    = 55               // or this multiple of the time that a backup takes: under 2 % of a server's time
	backupRefresh = time.Hour        // at least, without a change
	backupOverdue = 15 * time.Minute // or three intervals: the age at which the status warns
	backupCheck   = 2 * time.Second  // between checks whether one is due
	backupHolders = 3                // storage-only servers that get it, and as many metadata servers
	backupTries   = 3                // that fail in a row before the status warns
	backupPiece   = 1 << 20
	backupTimeout = 30 * time.Second // for a piece, and for each 100 MiB that are verified after the last

	foreignWait = 300 * time.Millisecond // after a start, for running servers of an earlier file system to be heard
	foreignTime = time.Minute            // for which the status names one, and a tenth of which it delays a bootstrap

	requestTimeout = 10 * time.Second // for a commit or a probe

)
