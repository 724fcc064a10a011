package ark

import (
	"fmt"
	"os"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

// TestMountModeUnderNewLease looks up a directory from several threads while its name is being cached. The mount still
// has the attributes from before a change by another mount, and must not answer with those.
func TestMountModeUnderNewLease(t *testing.T) {
	needFUSE(t)
	const rounds, threads, mode = 100, 8, 0o700
	f := startAlone(t)
	changer, watcher := f.mount(), f.mount()
	for round := range rounds {
		parent := fmt.Sprint(round)
		f.must(os.MkdirAll(changer.path(parent, "dir"), 0o755))
		f.must(os.WriteFile(changer.path(parent, "file"), nil, 0o644))
		f.must(statAll(watcher.path(parent, "dir")))
		f.must(os.Chmod(changer.path(parent, "dir"), mode))

		// A lookup after a listing asks for a lease on the subtree, which is granted in the background.
		_, err := os.ReadDir(watcher.path(parent))
		f.must(err)
		f.must(statAll(watcher.path(parent, "file")))
		time.Sleep(30 * time.Millisecond)

		var group errgroup.Group
		for thread := range threads {
			group.Go(func() error {
				time.Sleep(time.Duration(thread) * 100 * time.Microsecond)
				info, err := os.Stat(watcher.path(parent, "dir"))
				if err == nil && info.Mode().Perm() != mode {
					return fmt.Errorf("round %d: got the mode %o, want %o", round, info.Mode().Perm(), mode)
				}
				return err
			})
		}
		f.must(group.Wait())
	}
}
