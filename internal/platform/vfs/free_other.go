//go:build unix && !(linux || darwin || freebsd || dragonfly)

package vfs

import (
	"math"
)

// freeBytes knows no limit here: running out shows as ENOSPC.
func freeBytes(string) (uint64, error) { return math.MaxUint64, nil }

func capacityBytes(string) (uint64, error) { return 0, nil }
