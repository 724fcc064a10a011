//go:build unix && !linux

package vfs

import (
	"io"
	"os"
)

// fdatasync is the strongest that os has: F_FULLFSYNC on Darwin, fsync elsewhere.
func fdatasync(f *os.File) error { return f.Sync() }

// openDirect: only Linux has the pair of flags that the log wants.
func openDirect(string, refusals) (File, bool) { return nil, false }

// lockByName: only Linux has the names for it.
func lockByName(_ *os.File, refusal error) (io.Closer, error) { return nil, refusal }
