package journal

import "time"

// DirName is the name of the journal's directory inside a data directory.
const DirName = "history"

// Defaults of Options.
const (
	DefaultMaxAge   = 7 * 24 * time.Hour
	DefaultMaxBytes = 1 << 30
	DefaultMinFree  = 1 << 30
)
