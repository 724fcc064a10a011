package fusefs

import (
	"log/slog"
	"time"

	"gopherwood/internal/ark/unixmode"
)

// Config describes a mount.
type Config struct {
	Memory       int64         // bytes for the whole process; 0: DefaultMemory
	CacheTimeout time.Duration // for which attributes and the pages of open files are trusted; 0: not at all
	Subdir       string        // the directory that is mounted; empty: the root
	ReadOnly     bool
	Owner        *unixmode.Owner // shown as the owner of root's files; nil shows root
	Logger       *slog.Logger
}
