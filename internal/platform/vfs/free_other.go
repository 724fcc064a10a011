//go:build unix && !(linux || darwin || freebsd || dragonfly)

package vfs

import (
	"math"
)

// Free knows no limit here: running out shows as ENOSPC.
func (osFS) Free(string) (uint64, error) { return math.MaxUint64, nil }

func (osFS) Capacity(string) (uint64, error) { return 0, nil }
