package offline

const (
	// MaxLogEntries bounds what Replica.Log reads at a time.
	MaxLogEntries = 1000
	// MaxTermFloor bounds RestoreConfig.TermFloor, so that terms remain positive as an int64.
	MaxTermFloor = 1 << 62
	// maxNamedCopies bounds the copies of a skipped command that an error lists.
	maxNamedCopies = 20
	// maxBackupHead bounds the line of JSON in a backup.
	maxBackupHead = 64 << 10
)
