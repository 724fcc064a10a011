package ark

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestMountOpenAfterLookup: an open may reuse the lookup of its own system call, but never that of an earlier one,
// even on a thread that usually opens what it looks up.
func TestMountOpenAfterLookup(t *testing.T) {
	needFUSE(t)
	f := newFleet(t, 3)
	f.start()
	sockets := publicDir(t)
	a, b := f.mount("--socket", sockets+"/a"), f.mount("--socket", sockets+"/b", "--cache-timeout", "1h")
	const warmUps = 5
	before, after := pattern(1, 5000), pattern(2, 5000)
	changes := []struct {
		name string
		do   func(path string) error
		want []byte // nil: the name is gone
		mode uint32
	}{
		{"rewrite", func(p string) error { return os.WriteFile(p, after, 0) }, after, 0o600},
		{"shorten", func(p string) error { return os.Truncate(p, 100) }, before[:100], 0o600},
		{"chmod", func(p string) error { return os.Chmod(p, 0o400) }, before, 0o400},
		{"replace", func(p string) error {
			return errors.Join(os.WriteFile(p+".new", after, 0o600), os.Rename(p+".new", p))
		}, after, 0o600},
		{"remove", os.Remove, nil, 0},
	}
	for _, reopens := range []bool{false, true} {
		for i, change := range changes {
			if reopens && i > 2 { // a descriptor stays with its inode
				continue
			}
			name := fmt.Sprintf("%s,O_PATH=%t", change.name, reopens)
			onThread := newThread(t)
			t.Run(name, func(t *testing.T) {
				f, path := f.in(t), b.path(name)
				f.must(os.WriteFile(a.path(name), before, 0o600))
				for n := range warmUps {
					f.must(os.WriteFile(a.path(fmt.Sprint(name, n)), nil, 0o600))
				}
				var got []byte
				var readErr error
				f.must(onThread(func() error {
					for n := range warmUps {
						if _, err := os.ReadFile(b.path(fmt.Sprint(name, n))); err != nil {
							return err
						}
					}
					if reopens {
						file, err := os.OpenFile(path, unix.O_PATH, 0)
						if err != nil {
							return err
						}
						defer file.Close()
						path = fmt.Sprint("/proc/self/fd/", file.Fd())
						time.Sleep(10 * time.Millisecond) // only its age tells the mount that this lookup is not the next open's
					} else if _, err := os.Stat(path); err != nil {
						return err
					}
					err := change.do(a.path(name))
					got, readErr = os.ReadFile(path)
					return err
				}))
				if change.want == nil {
					if !errors.Is(readErr, fs.ErrNotExist) {
						f.Errorf("got %v, want ENOENT", readErr)
					}
					return
				}
				f.must(readErr, sameBytes(got, change.want))
				var st unix.Stat_t // the open has refreshed the attributes, which are cached for an hour
				if f.must(unix.Stat(b.path(name), &st)); st.Mode&0o777 != change.mode || st.Size != int64(len(change.want)) {
					f.Errorf("mode %o and %d bytes, want %o and %d", st.Mode&0o777, st.Size, change.mode, len(change.want))
				}
			})
		}
	}
}

// newThread returns a function that runs another on a thread that nothing else uses until the test ends.
func newThread(t *testing.T) func(func() error) error {
	work, results := make(chan func() error), make(chan error)
	t.Cleanup(func() { close(work) })
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread() // if the thread ended, so would the servers that it has started
		for do := range work {
			results <- do()
		}
	}()
	return func(do func() error) error {
		work <- do
		return <-results
	}
}
