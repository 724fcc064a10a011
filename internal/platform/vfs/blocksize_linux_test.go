package vfs

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestSpaceIsCountedInFragments(t *testing.T) {
	virtiofs, withoutFragments := unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096}, unix.Statfs_t{Bsize: 512}
	if a, b := blockBytes(&virtiofs), blockBytes(&withoutFragments); a != 4096 || b != 512 {
		t.Errorf("blocks of %d and %d bytes", a, b)
	}
}
