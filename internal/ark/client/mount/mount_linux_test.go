package mount

import (
	"context"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/ark/client/fusedev"
	"gopherwood/internal/platform/test/testenv"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// emptyFS is an empty directory whose Close the test provides.
type emptyFS struct {
	fuse.RawFileSystem
	close func() error
}

func (emptyFS) MountOptions() fuse.MountOptions { return fuse.MountOptions{MaxWrite: 128 << 10} }

func (emptyFS) Attach(*fusedev.Conn) {}

func (emptyFS) Aborted() {}

func (e emptyFS) Close(context.Context) error { return e.close() }

func mountEmpty(t *testing.T, onClose func() error) *Mount {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "new")
	if _, err := Check(dir); err != nil {
		testenv.Missing(t, "FUSE: ", err)
	}
	empty := emptyFS{fs.NewNodeFS(new(fs.Inode), &fs.Options{}), onClose}
	m, err := New(empty, Config{Dir: dir, Source: "a:1,b:2", Logger: slog.New(slog.DiscardHandler)})
	if err != nil && strings.Contains(err.Error(), "SYS_ADMIN") {
		testenv.Missing(t, "FUSE: ", err)
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if m.isOnTop() {
			t.Errorf("still mounted; detaching: %v", m.attacher.detach(m.dir))
		}
	})
	return m
}

func ended() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func TestUnmountedBySomebodyElse(t *testing.T) {
	closed := false
	m := mountEmpty(t, func() error { closed = true; return nil })
	_, err := Check(m.dir)
	wantError(t, err, "already mounted from a:1,b:2")
	if err := m.attacher.detach(m.dir); err != nil {
		t.Fatal(err)
	}
	// A mount namespace that another process has created meanwhile would keep the connection open.
	stop, cancel := context.WithTimeout(t.Context(), drainTimeout)
	defer cancel()
	if err := m.Wait(stop, t.Context()); err != nil || !closed {
		t.Errorf("got %v, closed: %v", err, closed)
	}
}

func TestBusyMountIsDetachedAndLostDataReported(t *testing.T) {
	m := mountEmpty(t, func() error { return unix.ENOSPC })
	fd, err := unix.Open(m.dir, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	wantError(t, m.Wait(ended(), t.Context()), "could not be written back and is lost: no space left")
}

func TestAbortedConnectionIsAFailure(t *testing.T) {
	closed := false
	m := mountEmpty(t, func() error {
		closed = true
		return nil
	})
	if !isRoot() {
		defer m.Wait(ended(), t.Context())
		testenv.Missing(t, "root, for a forced unmount")
	}
	fd, err := unix.Open(m.dir, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	if err := unix.Unmount(m.dir, unix.MNT_FORCE); err != unix.EBUSY { // it aborts the connection all the same
		t.Fatalf("the forced unmount of a busy mount: %v", err)
	}
	err = m.Wait(t.Context(), t.Context())
	if err := m.attacher.detach(m.dir); err != nil {
		t.Error(err)
	}
	wantError(t, err, "was aborted")
	if !closed {
		t.Error("the buffered data were not written back")
	}
}

func TestGivingUp(t *testing.T) {
	giveUp, cancel := context.WithCancel(t.Context())
	m := mountEmpty(t, func() error {
		cancel()
		return giveUp.Err()
	})
	wantError(t, m.Wait(ended(), giveUp), "recent writes")
}
