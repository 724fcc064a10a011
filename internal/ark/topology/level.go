package topology

// Feature levels. A cluster uses a level only when every server supports it, and never goes back.
const (
	// LevelInitial is that of version 0.2.0.
	LevelInitial uint16 = iota
	// LevelIntegrity adds epochs, disk watermarks, written ranges, a minimum of replicas for writes, chunk inventories,
	// and commands for links, special files and attributes.
	LevelIntegrity
	// LevelElastic adds changes of chain membership, new chain tables, racks, disk modes, the policy, and heartbeats
	// without per-target reports.
	LevelElastic
	// LevelPOSIX adds commands by inode number, truncation, extended attributes, locks, reader leases, write fencing,
	// length recovery, and writes of several ranges of a chunk.
	LevelPOSIX
	// LevelBuffered adds buffered writers, the append lock, full disks in the topology, and the detection of files that were
	// overwritten after a backup.
	LevelBuffered
	// LevelBatched adds batched lookups and reads, the guards of a path, links that replace an entry, and partial updates for
	// a syncing replica.
	LevelBatched
	// LevelDatabase adds snapshots of the metadata that are dumps of its database, a bound on the work of a new epoch, and
	// resyncs that compare digests of ranges.
	LevelDatabase
	// LevelSmallFiles adds inline data, directory delegations and batches of commands.
	LevelSmallFiles
	// LevelSharing adds the trash, quotas, descriptions and eviction of clients, and the setting that requires roles.
	LevelSharing
	// LevelRecovery adds automatic backups, records of what the trash has lost, attributes for merged directories,
	// owners for files that are created by path, file times that follow a corrected clock, observations for the failure
	// detector, avoided disks, denied certificates, and the stored result of the last check.
	LevelRecovery
	// LevelStriping adds tables of all chains, copies from every replica, a move rate for each disk, the inline size,
	// and the record of how far a file's chunks reach.
	LevelStriping
	// LevelLeases adds leases on names, the claim of a file that a client uses as shared memory, access settings on the
	// disks, the verification of a certificate that is to be denied, a root in which every user may create entries, and
	// the refusal to read chunks that were overwritten after a restored backup.
	LevelLeases

	// MaxLevel is the highest level that this version supports.
	MaxLevel = LevelLeases
)
