package planted

// The bugs of the file system's chains. The first three are those of a published one.
const (
	ReadsInEffectOnly   Bug = "reads-in-effect-only"   // a replica answers reads while a version is pending
	NoLease             Bug = "no-lease"               // a target that the masters don't hear goes on
	NumberReused        Bug = "number-reused"          // a head gives up on a write, and gives its number to the next one
	LastRequestOnly     Bug = "last-request-only"      // a chunk remembers only the last request of all clients
	CommitUnsafe        Bug = "commit-unsafe"          // the last target does not wait until those before it have a version on their disks
	OldCopyTrusted      Bug = "old-copy-trusted"       // what a returning target has counts if its number is higher
	RemovedStays        Bug = "removed-stays"          // a returning target keeps the chunks that were removed meanwhile
	OldWholeCounts      Bug = "old-whole-counts"       // a target is whole because it was in an earlier version of the chain
	EmptyDiskServes     Bug = "empty-disk-serves"      // the chain goes on with a replaced disk
	NewProcessAnswered  Bug = "new-process-answered"   // a process that has just started is told that it is serving, as the one before was
	RemovedForgotten    Bug = "removed-forgotten"      // nothing is remembered of a chunk that was removed
	AnsweredByOldLeader Bug = "answered-by-old-leader" // a leader answers without asking the others whether it still leads
	EvictedEarly        Bug = "evicted-early"          // a target that others can't reach is put out at once
)

// Ark lists them.
func Ark() []Bug {
	return []Bug{
		ReadsInEffectOnly, NoLease, NumberReused, LastRequestOnly, CommitUnsafe, OldCopyTrusted, RemovedStays, OldWholeCounts, EmptyDiskServes,
		NewProcessAnswered, RemovedForgotten, AnsweredByOldLeader, EvictedEarly,
	}
}

// The bugs of the file system's recovery, which only a simulation of whole servers and clients finds.
const (
	StaleDiskTrusted      Bug = "stale-disk-trusted"      // an old disk image counts as current
	EpochNotAdvanced      Bug = "epoch-not-advanced"      // restored metadata reuse inode and disk numbers
	MissingChunkIsHole    Bug = "missing-chunk-is-hole"   // an absent chunk reads as zeros
	CorruptReplicaCounted Bug = "corrupt-replica-counted" // a corrupt chunk is neither reported nor repaired
)

// ArkIntegrity lists them.
func ArkIntegrity() []Bug {
	return []Bug{StaleDiskTrusted, EpochNotAdvanced, MissingChunkIsHole, CorruptReplicaCounted}
}

// The bugs of the file system's data movement, which need the same simulation.
const (
	RetiredEarly      Bug = "retired-early"       // the old replica goes while the new one is still being filled
	RemovedUnfenced   Bug = "removed-unfenced"    // it is removed while its lease still lets it answer reads
	EmptyJoinerServes Bug = "empty-joiner-serves" // the new replica counts as complete when it first reports
	TombstoneCounts   Bug = "tombstone-counts"    // restored metadata go on from a replica that has moved away since
)

// ArkElastic lists them.
func ArkElastic() []Bug {
	return []Bug{RetiredEarly, RemovedUnfenced, EmptyJoinerServes, TombstoneCounts}
}

// The bugs of files that several clients have open, which need that simulation too.
const (
	NoFencing          Bug = "no-fencing"           // storage takes the writes of an expired session
	TrimSkipped        Bug = "trim-skipped"         // a truncation leaves the chunks as they are
	LateTrimCuts       Bug = "late-trim-cuts"       // a delayed trim cuts what was written after the truncation
	PinIgnored         Bug = "pin-ignored"          // a removed file is collected while it is being read
	LengthNotRecovered Bug = "length-not-recovered" // what a dead client has written without a sync is not looked for

	GapsMeasured Bug = "gaps-measured" // the length of a dead mount's file is recovered from its chunks
	GapsReported Bug = "gaps-reported" // a writer reports the highest end that was acknowledged
	TurnsIgnored Bug = "turns-ignored" // an append is placed after another client's, which may never be written
)

// ArkSharing lists them.
func ArkSharing() []Bug {
	return []Bug{NoFencing, TrimSkipped, LateTrimCuts, PinIgnored, LengthNotRecovered, GapsMeasured, GapsReported, TurnsIgnored}
}

// The bugs of directory delegations, which need that simulation too.
const (
	QueryNotRecalled    Bug = "query-not-recalled"    // a lookup in a delegated directory does not wait for its holder
	AncestorNotRecalled Bug = "ancestor-not-recalled" // a directory above a delegated one is renamed without a recall
	EarlyRevocation     Bug = "early-revocation"      // a delegation is revoked before its holder's lease is over
)

// ArkDelegations lists them.
func ArkDelegations() []Bug { return []Bug{QueryNotRecalled, AncestorNotRecalled, EarlyRevocation} }

// Bugs of Ark's quotas and evictions.
const (
	LinksNotCharged Bug = "links-not-charged" // a file that grows is charged to only one of its directories
	EvictedUnfenced Bug = "evicted-unfenced"  // an evicted session is closed while storage still accepts its writes
)

// ArkTeams lists them.
func ArkTeams() []Bug { return []Bug{LinksNotCharged, EvictedUnfenced} }
