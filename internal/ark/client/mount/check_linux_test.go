package mount

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"gopherwood/internal/platform/fstab"
)

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func TestDiagnosis(t *testing.T) {
	e := &fstab.Mount{Dir: "/mnt/my ark", Type: "fuse.gopherwood", Source: "a:7400"}
	wantError(t, occupied(e, unix.ENOTCONN), "(Transport endpoint is not connected); run ")
	wantError(t, occupied(e, unix.ENOTCONN), " '/mnt/my ark' and mount again")
	wantError(t, occupied(e, os.ErrDeadlineExceeded), "does not respond")
	wantError(t, occupied(e, nil), "already mounted from a:7400")
	wantError(t, checkPoint("/proc"), "already the mount point of a proc file system")

	file := filepath.Join(t.TempDir(), "file")
	_, err := openDevice(file)
	wantError(t, err, "modprobe fuse")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	wantError(t, checkPoint(file), "is not a directory")
}

func TestResolveAcceptsMissingDirectories(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(".", filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	if got, err := Resolve("link/a/b/"); err != nil || got != dir+"/a/b" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestLaterFlagsWin(t *testing.T) {
	flags, data := splitFlags(strings.Fields("nosuid nodev ro allow_other suid noexec"))
	if flags != unix.MS_NODEV|unix.MS_RDONLY|unix.MS_NOEXEC || !slices.Equal(data, []string{"allow_other"}) {
		t.Errorf("got %#x, %q", flags, data)
	}
}
