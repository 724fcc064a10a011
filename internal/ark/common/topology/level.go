package topology

// OldServersRemedy is for a cluster whose leader leaves it below MinLevel.
const OldServersRemedy = "upgrade all servers to 0.5.0 first, or stop them all and start this version on their data"

// Feature levels. A cluster uses a level only when every server supports it, and never goes back.
const (
	// MinLevel is the level of version 0.5.0, the oldest that works together with this one. Metadata from earlier
	// versions has a lower one, until a leader raises it as its first act.
	MinLevel uint16 = 10
	// LevelLeases adds leases on names, the claim of a file that a client uses as shared memory, access settings on the
	// disks, the verification of a certificate that is to be denied, a root in which every user may create entries, the
	// refusal to read chunks that were overwritten after a restored backup, the leader's lease for lookups, the
	// relaying of a write's data while they arrive, snapshots, and caches.
	LevelLeases uint16 = 11

	// MaxLevel is the highest level that this version supports.
	MaxLevel = LevelLeases
)
