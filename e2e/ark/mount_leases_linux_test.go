package ark

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"testing"
	"time"

	"gopherwood/internal/platform/test/poll"
)

// TestMountLeases renames directories whose names another mount has cached, while that does not respond.
func TestMountLeases(t *testing.T) {
	needFUSE(t)
	f := startAlone(t)
	other := f.mount()
	for _, timeout := range []string{"1s", "1h"} {
		t.Run("Stopped/"+timeout, func(t *testing.T) {
			f, tree := f.in(t), "stopped"+timeout
			holder := f.mount("--cache-timeout", timeout)
			f.cacheDirectories(holder, other, tree)
			resume := f.suspend(holder.Server)
			f.expectOneDelay(other, tree)
			resume()
			for _, path := range leasedPaths(holder, tree, "old") {
				if err := statAll(path); !errors.Is(err, fs.ErrNotExist) {
					t.Errorf("stat %s: got %v, want ENOENT", path, err)
				}
			}
			f.must(statAll(leasedPaths(holder, tree, "new")...))
		})
		t.Run("Killed/"+timeout, func(t *testing.T) {
			f, tree := f.in(t), "killed"+timeout
			holder := f.mount("--cache-timeout", timeout)
			f.cacheDirectories(holder, other, tree)
			f.crash(holder)
			f.expectOneDelay(other, tree)
		})
	}
}

// leasedPaths returns directories with the same name, each in a parent of its own.
func leasedPaths(m *mount, tree, name string) (paths []string) {
	for i := range leasedDirs {
		paths = append(paths, m.path(tree, fmt.Sprint(i), name))
	}
	return paths
}

// cacheDirectories makes directories on one mount, and uses them on the holder until that needs no server for them.
func (f *fleet) cacheDirectories(holder, maker *mount, tree string) {
	f.Helper()
	for _, path := range leasedPaths(maker, tree, "old") {
		f.must(os.MkdirAll(path, 0o755))
	}
	use := func() error { return statAll(leasedPaths(holder, tree, "old")...) }
	f.until("the mount has cached the directories", func() (bool, string) {
		for range 10 { // leases are granted in the background
			f.must(use())
		}
		return f.returnsWithoutServers(use), ""
	})
}

// expectOneDelay renames all directories. Together, the renames wait for the expiry of one lease.
func (f *fleet) expectOneDelay(m *mount, tree string) {
	f.Helper()
	renamed, began := leasedPaths(m, tree, "new"), time.Now()
	for i, path := range leasedPaths(m, tree, "old") {
		f.must(os.Rename(path, renamed[i]))
	}
	took, limit := time.Since(began), poll.Scale(greatestDelay)
	if took < leastDelay || took > limit {
		f.Errorf("%d renames took %v, want between %v and %v", leasedDirs, took, leastDelay, limit)
	}
	f.Logf("FIGURE %d renames of directories cached by an unresponsive mount took %.2f s", leasedDirs, took.Seconds())
}
