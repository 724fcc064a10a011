package state

import (
	"time"

	"gopherwood/internal/ark/common/wire"
)

const (
	// ChunkBytes is the default chunk size.
	ChunkBytes = 4 << 20
	// MaxTempFiles is the most unnamed files that one command creates.
	MaxTempFiles = 1024
	// MaxList is the most directory entries that one query returns.
	MaxList = 4096
	// MaxChannels is the most commands that a session has in flight.
	MaxChannels = 1 << 16

	// maxWriterLead is how far the time of a reported write may be ahead of cluster time. Clients and storage servers that
	// outlive a restore keep the time of the lost history, which each of its failovers has advanced by a reservation.
	maxWriterLead = 10 * time.Minute

	activeClient    = 15 * time.Second // for which a client that has reported traffic counts as active
	maxObservations = 4096             // that wait for the failure detector

	outagePause = 15 * time.Second // a longer gap between commands restarts the session timeouts

	flushCommands = 16_384 // between flushes of the database, and so about the most that a restart replays

	failoverWait = 500 * time.Millisecond // how long new files wait after an unwritable chain has changed
	maxSkipped   = 256                    // terms whose skipped inode numbers are remembered

	purgeDirBatch = 1000    // entries that one command unlinks from a removed directory
	forgetBatch   = 100_000 // removed files that a new epoch forgets; the others are collected as usual
	closeBatch    = 1000    // files that one command closes when a session ends

	// WriteLease is how long storage accepts a session's writes after its last renewal, beyond the reserved cluster
	// time. It must expire before leader.SessionTimeout - leader.MaxLease.
	WriteLease = 45 * time.Second

	// RevokeAfter is how long a delegation lasts after its recall. Its lease lasts 2 s.
	RevokeAfter  = 2500 * time.Millisecond
	maxGrantList = 256         // names that come with a delegation
	maxDeferral  = time.Minute // the time of a deferred change may differ from the log's by this much

	deferredFiles = 4 * wire.MaxCommands // room in a quota that a delegation needs; a holder has up to three batches queued
	countBatch    = 1000                 // entries that one command counts
	nameBatch     = 2000                 // entries that one command visits to name directories

	copyBatch = 64 // entries that one command copies; all other commands wait for it

	trashScan = 4096 // entries that one page of the trash reads

	maxEvicted  = 1024    // sessions whose clients are refused a new one
	listedLocks = 16      // of a file, in the description of a session
	pathScan    = 500_000 // entries that are read to find the paths of a session's files

	microseconds = 1000 // per millisecond: storage times are in microseconds, log times in milliseconds

	slowLookup       = 250 * time.Microsecond // a query of a batch that takes this long has waited for the disk
	helpersPerWait   = 3                      // goroutines that then join in
	maxLookupHelpers = 15
)

// Bounds of Clock.
const (
	ClockSkew      = 2 * time.Second // the local clock is trusted within this offset
	ClockJump      = time.Minute     // a larger step of the clock restarts a quarantine
	clockProbation = 24 * time.Hour  // no quarantine ends this soon after startup, unless it is shorter
)
