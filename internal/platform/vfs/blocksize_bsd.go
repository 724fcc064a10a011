//go:build darwin || freebsd || dragonfly

package vfs

import "golang.org/x/sys/unix"

// blockBytes returns the unit of a file system's counts.
func blockBytes(st *unix.Statfs_t) uint64 { return uint64(st.Bsize) }
