package rebalance

// MaxChains bounds the chains of a cluster.
const MaxChains = 1 << 18

const (
	maxSkew      = 0.1       // by which the usage of two disks may differ before replicas move for that alone
	minSkewBytes = 256 << 20 // and the least difference in bytes, on disks of the mean capacity
	minGain      = 0.5       // of a move; one between equal disks that are two replicas apart gains 2
	maxPasses    = 8         // over all disks

	headroomShare = 20 // a disk keeps this fraction free of replicas that need not move
	overheadShare = 16 // a replica takes up to this fraction more space than its bytes

	// Penalties, as a deviation from the ideal size in units of the mean chain.
	overlapPenalty   = 0.02
	extraCopyPenalty = 0.5
	tieBreak         = 1e-4 // weight of the bytes among disks with equal replica counts

	swapsPerChain = 300       // that layout.limitSharing tries
	maxMixSteps   = 5_000_000 // chains that it looks at: about a second
	headPasses    = 100       // over the new chains

	sequenceSample = 512 // chains among which Sequence chooses the next

	onSameServer = 1 << 20 // see layout.crowding
)
