package adminserver

import (
	"cmp"
	"path/filepath"

	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/vfs"
)

// dirs are the data directory and the log directory, with their sizes. Without a log directory both are the same.
type dirs struct {
	data, log           string
	dataBytes, logBytes int64
}

// segmentDir is the directory with the Raft log's segments; "" if they are in the data directory.
func segmentDir(c *Config) string {
	if c.LogDir == "" {
		return ""
	}
	home := filepath.Join(c.DataDir, "log")
	if at, err := raftlog.Locate(cmp.Or(c.FS, vfs.OS()), home, c.LogDir); err == nil && at != home {
		return at
	}
	return ""
}

// unusedLogDir is the configured log directory if the log is not there.
func unusedLogDir(c *Config) string {
	if c.LogDir == "" || vfs.SameDir(c.LogDir, c.DataDir) || vfs.SameDir(c.LogDir, filepath.Join(c.DataDir, "log")) || segmentDir(c) != "" {
		return ""
	}
	if _, err := raftlog.Owner(cmp.Or(c.FS, vfs.OS()), filepath.Join(c.DataDir, "log")); err != nil { // there is no log yet
		return ""
	}
	return vfs.Absolute(c.LogDir)
}

func (o *Operator) dirs() dirs {
	size := o.cfg.DirBytes(o.cfg.DataDir)
	if segments := segmentDir(&o.cfg); segments != "" {
		return dirs{o.cfg.DataDir, o.cfg.LogDir, size, o.cfg.DirBytes(segments)}
	}
	return dirs{o.cfg.DataDir, o.cfg.DataDir, size, size}
}
