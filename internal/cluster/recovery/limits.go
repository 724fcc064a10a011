package recovery

import "time"

const (
	// maxMyIDBytes bounds myIDFile.
	maxMyIDBytes = 64
	// headBytes is how much of a backup is kept to read its state's header from.
	headBytes = 4 << 20
	// concurrentBackups is how close together two complete backups of one ensemble are if the older may be written last.
	concurrentBackups = time.Second
)
