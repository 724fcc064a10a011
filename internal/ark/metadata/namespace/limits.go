package namespace

import "gopherwood/internal/ark/common/topology"

const (
	// MaxName and MaxTarget bound the bytes of a name and of a symbolic link's target, as on Linux.
	MaxName   = 255
	MaxTarget = 4095
	// MaxFollow is how many symbolic links one path may lead through, as on Linux.
	MaxFollow = 40
	// ModeBits are the permission, setuid, setgid and sticky bits, as in chmod(2).
	ModeBits = 0o7777
	// Setuid and Setgid are two of those bits. By the latter a directory passes its group to new entries.
	Setuid, Setgid = 0o4000, 0o2000
	// MaxModifiedNs is the last nanosecond of a millisecond.
	MaxModifiedNs = 999_999
	// MaxStripe bounds the chains that a file is striped over.
	MaxStripe = 1024

	// MaxXattrName and MaxXattrValue are the bytes of an extended attribute's name and value, as on Linux.
	MaxXattrName  = 255
	MaxXattrValue = 64 << 10
	// MaxXattrs bounds an inode's extended attributes, and MaxXattrBytes the total size of their names and values.
	MaxXattrs     = 1024
	MaxXattrBytes = 256 << 10
	// MaxLocks bounds a file's locked ranges.
	MaxLocks = 1 << 16
	// MaxInline bounds a file's inline data.
	MaxInline = topology.MaxInline
	// MaxQuotas bounds the directories that have a quota, are a cache or are a snapshot.
	MaxQuotas = 10_000
	// MaxKeptPath bounds the path of what goes to the trash, to four times what a system call accepts.
	MaxKeptPath = 16 << 10
	// MaxSessionLeases bounds the leases on names that one session holds.
	MaxSessionLeases = 512
	// LeaseContentionMs is how long a lease is not granted after it was recalled.
	LeaseContentionMs = 2000

	// UnsharedMs is how long after it has asked a reader may rely on a file not being shared.
	UnsharedMs = 100

	maxLeases = 1 << 20 // in a cluster

	maxAncestors = 1 << 14 // in an ancestry, before it starts again
	countPage    = 32      // entries of a directory that are counted at a time

	maxDelegations = 4096   // in a cluster, with those that were recalled lately
	contendedAfter = 2      // recalls; a single one is often a handover to the next job
	contendedMs    = 10_000 // for which the last recall is remembered

	appendWaiterTimeoutMs = 1000 // for which an appender that was refused stays next in line

	lateWriteMs  = 60_000 // longer than a write lease
	copyStallMs  = 15_000 // without a step, after which a copy gives way to another
	maxUseLeadMs = 60_000 // by which an access time may be in the future, and still count as a use

	dumpBlockBytes = 64 << 10
	walkPage       = 1000 // entries of a directory that a walk reads at a time

	stampsPerSecond = 1_000_000

	// MaxHoleRanges is how many written ranges a file may have for its holes to be counted.
	MaxHoleRanges = 1024
)
