//go:build linux

package vfs

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func filled(n int) []byte {
	b := AlignedBuffer(n)
	for i := range b {
		b[i] = byte(rand.Uint32())
	}
	return b
}

// What an old kernel, a container or a filesystem refuses has a way round: the bytes are in the file all the same.
func TestRefusedCalls(t *testing.T) {
	for _, call := range Refusable() {
		for _, errno := range []syscall.Errno{unix.EINVAL, unix.ENOSYS, unix.EPERM, unix.EOPNOTSUPP} {
			t.Run(call+"/"+unix.ErrnoName(errno), func(t *testing.T) {
				asked := 0
				fsys := Refusing(func(c string) error {
					if c != call {
						return nil
					}
					asked++
					return errno
				})
				dir := filepath.Join(t.TempDir(), "new")
				must(t, fsys.MkdirAll(dir))
				lock, err := fsys.Lock(filepath.Join(dir, "lock"), "me")
				must(t, err)
				defer lock.Close()
				name := filepath.Join(dir, "log")
				f, direct, err := fsys.OpenLog(name, true)
				must(t, err)
				want, got := filled(3*BlockSize), AlignedBuffer(3*BlockSize)
				for off := 0; off < len(want); off += BlockSize {
					if n, err := f.WriteAt(want[off:off+BlockSize], int64(off)); n != BlockSize || err != nil {
						t.Fatalf("%d, %v", n, err)
					}
				}
				must(t, Allocate(f, 0, 4*BlockSize))
				must(t, Punch(f, 3*BlockSize, BlockSize))
				must(t, f.Sync())
				must(t, fsys.SyncDir(dir))
				must(t, f.Close())
				if f, _, err = fsys.OpenLog(name, false); err != nil {
					t.Fatal(err)
				}
				defer f.Close()
				if _, err := f.ReadAt(got, 0); err != nil && err != io.EOF || !bytes.Equal(got, want) {
					t.Errorf("the file holds something else than was written (%v)", err)
				}
				if asked == 0 && direct {
					t.Error("the call was never made")
				}
			})
		}
	}
}

// Where there is no flock, a second process still can't have the lock.
func TestLockWithoutFlock(t *testing.T) {
	fsys := Refusing(func(call string) error {
		if call == callLock {
			return unix.ENOLCK
		}
		return nil
	})
	name := filepath.Join(t.TempDir(), "lock")
	first, err := fsys.Lock(name, "process 7")
	must(t, err)
	var locked *LockedError
	if _, err := fsys.Lock(name, "process 8"); !errors.As(err, &locked) || locked.Owner != "process 7" {
		t.Errorf("a second lock: %v", err)
	}
	must(t, first.Close())
	again, err := fsys.Lock(name, "process 8")
	must(t, err)
	must(t, again.Close())
}

// TestFetch reads without a thread, at any place and beyond the end.
func TestFetch(t *testing.T) {
	f, _, err := OS().OpenLog(filepath.Join(t.TempDir(), "f"), true)
	must(t, err)
	defer f.Close()
	want, got := filled(5*BlockSize), AlignedBuffer(2*BlockSize)
	_, err = f.WriteAt(want, 0)
	must(t, err)
	for _, at := range []int{0, 3, 4, 5} {
		n, err := Fetch(f, got, int64(at*BlockSize))
		if there := min(2, 5-at) * BlockSize; n != there || !bytes.Equal(got[:n], want[at*BlockSize:at*BlockSize+n]) || n < len(got) && err != io.EOF || n == len(got) && err != nil {
			t.Errorf("%d bytes at page %d, %v", n, at, err)
		}
	}
}
