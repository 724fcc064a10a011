package raftlog

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// A killed process leaves changes that are visible but not durable. Its successor must not rely on them.
func TestRepeatedMoveRemovesTheSourceDurably(t *testing.T) {
	const dir, from, to = "/data/log", "/fast", "/faster"
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	for step, killed := 1, true; killed; step++ {
		disk := vfstest.NewMem(1)
		must(disk.MkdirAll(dir), vfs.WriteFile(disk, filepath.Join(dir, watermarkName), nil), Move(disk, dir, from))
		dying := vfstest.WithErrors(disk, &vfstest.Rule{Ops: vfstest.OpChange, Nth: step, Last: -1, Err: errors.New("killed")})
		killed = Move(dying, dir, to) != nil
		must(Move(disk, dir, to))
		disk = disk.Crash(nil)
		if left := slices.Concat(Others(disk, dir, from), Others(disk, dir, to)); len(left) > 0 {
			t.Errorf("killed at step %d: %v is back after a power cut", step, left)
		}
	}
}
