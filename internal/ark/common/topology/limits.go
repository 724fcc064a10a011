package topology

const (
	// MaxDisks is how many disks a server has at most.
	MaxDisks = 128
	// MaxCopies is the highest replication factor that a running cluster can be given.
	MaxCopies = 16
	// MaxDenials bounds the denied certificates, and the records of cancelled denials.
	MaxDenials = 10_000
	// MaxRackBytes bounds the name of a rack.
	MaxRackBytes = 128

	// DefaultHealAfterMs is the default of Policy.HealAfterMs: long enough for a reboot.
	DefaultHealAfterMs = 5 * 60_000
	// MinHealAfterMs and MaxHealAfterMs bound it.
	MinHealAfterMs, MaxHealAfterMs = 1000, 365 * 24 * 3600_000
	// MaxInline bounds Policy.Inline, and is its default while only the metadata servers have disks.
	MaxInline = 16 << 10
	// DefaultMoveRate is the default of Policy.MoveRate. It applies to each disk.
	DefaultMoveRate = 100 << 20
	// MinMoveRate and MaxMoveRate bound it.
	MinMoveRate, MaxMoveRate = 64 << 10, 1 << 40
	// MaxMaintenanceMs bounds the maintenance mode, so that a forgotten one ends.
	MaxMaintenanceMs = 30 * 24 * 3600_000
)

// The default of Policy.TrashMs in a new cluster, and its maximum.
const (
	DefaultTrashMs = 24 * 60 * 60 * 1000
	MaxTrashMs     = 366 * DefaultTrashMs
)
