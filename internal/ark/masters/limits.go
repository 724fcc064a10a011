package masters

import (
	"time"

	"gopherwood/internal/ark/topology"
)

// Times are the leader's rules for chains. Storage acts for half of Evict after it has asked.
var Times = topology.Times{Evict: 600, HoldOff: 5000, Gather: 1500}

const (
	// ChunkBytes is how files are cut.
	ChunkBytes = 4 << 20
	// MaxDrafts is how many files without a name a command makes.
	MaxDrafts = 1024
	// MaxList is how many names a query returns.
	MaxList = 4096
	// MaxPath is how long a path is, as on Linux.
	MaxPath = 4096
	// MaxChannels is how many commands a session has under way.
	MaxChannels = 1 << 16
	// SessionTimeout is after how much silence a session ends.
	SessionTimeout = time.Minute
	// MaxMinCopies is the default, and the highest, of Config.MinCopies.
	MaxMinCopies = 2
	// MaxLease is how long leases get on a congested network. Failover takes twice the lease.
	MaxLease = 2400 * time.Millisecond
	// SilentAfter is after how long without a heartbeat a server counts as down.
	SilentAfter = 2 * time.Second
	// DefaultQuarantine is how long chunks are kept that a restore or a resync has left without a file.
	DefaultQuarantine = 7 * 24 * time.Hour
	// ReserveBytes of a disk are left for tables and for writes that have begun elsewhere.
	ReserveBytes = 256 << 20
	// MetadataReserveBytes of a metadata server's disk are left for the log, so that files can be removed.
	MetadataReserveBytes = 160 << 20
	// MetadataCopies times the size of the metadata are added to both reserves there: two snapshots, and the next one.
	MetadataCopies = 3

	copies        = 3  // of data, if there are as many servers
	chainsPerDisk = 24 // so that the load of a lost one, and later of new ones, spreads

	decideEvery = 20 * time.Millisecond
	lookEvery   = 100 * time.Millisecond // for sessions that are over, and new servers
	clockAhead  = 10 * time.Second       // for which a leader may tell the time before the masters agree on more
	clockRenew  = 8 * time.Second        // left of clockAhead when it proposes more: a slower commit interrupts leases

	membersEvery = 2 * time.Second  // the metadata servers that clients are told of
	outagePause  = 15 * time.Second // without a command, from which on the sessions' timeouts start anew
	refillBytes  = 32 << 20         // beyond its reserve, from which on a disk that was full gets new files again

	turnsAtOnce = 1000 // chains that one command changes

	movesPerDisk   = 4                      // that a disk sends, and receives, at a time; and as many that add redundancy
	balanceAfter   = 3 * time.Second        // without a change of the disks, so that servers that are started together are filled together
	cancelAfter    = 10 * time.Second       // for which the destination of a move is down
	fullPause      = 5 * time.Minute        // for which a disk gets no moves after one has filled it
	capacityMargin = 4                      // see capacity
	outageShare    = 3                      // it is a mass outage when more than one in so many disks is down
	planPerChain   = 100 * time.Microsecond // between two plans, while replicas move
	idlePlanPause  = 20                     // times that, while only sizes change
	planEvery      = 2 * time.Second        // and at least so long
	probeEvery     = time.Second            // a new server that does not respond
	rateWindow     = 20 * time.Second       // over which the speed of moves is measured
	minRateWindow  = 3 * time.Second
	unknownRoom    = 1 << 60 // stands for the free space of a disk that does not tell

	leaseTrips = 3                // round trips of a heartbeat that a lease should last
	leaseCalm  = 30 * time.Second // without congestion, before leases get shorter

	settleTime = 500 * time.Millisecond // for which new files wait after a chain without writes has changed
	maxSkipped = 256                    // terms whose skipped inode numbers are remembered
	epochGap   = 1024                   // between a new epoch and the last known one, if the clock is behind

	checkEvery   = time.Hour              // for the comparison of the namespace with the disks, if nothing has happened
	recheckEvery = 30 * time.Second       // while it finds something
	recheckDuty  = 100                    // or so many times as long as it takes
	checkPause   = time.Second            // between two, at least
	checkDuty    = 10                     // and so many times as long as the last one took
	maxChecks    = 16                     // of operators, running or waiting
	pollWait     = 200 * time.Millisecond // for the end of one, before its progress is reported
	abandonAfter = 10 * time.Second       // without a poll it is cancelled

	sweepEvery  = 500 * time.Millisecond // for removed files
	sweepInodes = 1000                   // at a time
	emptyNames  = 1000                   // taken out of a removed directory by one command
	closeFiles  = 1000                   // closed by one command when a session ends
	purgeWait   = 20 * time.Second       // for a chain to remove chunks
	keepRemoved = 30 * time.Second       // so that its readers can pin it

	// writeLease is for how long storage takes a session's writes after its last sign of life, beyond clockAhead. It has
	// to be over before SessionTimeout - MaxLease.
	writeLease = 45 * time.Second

	settleEvery   = 250 * time.Millisecond // the leader looks for unsettled files
	settleAtOnce  = 16                     // and settles so many at a time
	trimPatience  = 2 * time.Second        // for the client that has truncated a file, before the leader trims it
	settleTimeout = time.Minute            // for one file

	microseconds = 1000 // in a millisecond: storage's times are finer than those of the log

	followWait = 20 * time.Second // for a change, at most
	answerWait = 10 * time.Second // for a majority
)

// Bounds of clock.
const (
	clockSkew  = 2 * time.Second // up to which the local clock counts as right
	clockJump  = time.Minute     // from which a step of the clock restarts a quarantine
	clockTrial = 24 * time.Hour  // how long after a start no quarantine ends, unless it is shorter
)
