package fusefs

import (
	"log/slog"
	"time"
)

// Config describes a mount.
type Config struct {
	Memory       int64         // bytes for the whole process, at least MinMemory; 0: DefaultMemory
	CacheTimeout time.Duration // for which attributes and the pages of open files are trusted; 0: not at all
	Subdir       string        // the directory that is mounted; empty: the root
	ReadOnly     bool
	Logger       *slog.Logger
}
