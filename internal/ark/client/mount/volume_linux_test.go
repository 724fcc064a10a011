package mount

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"golang.org/x/sys/unix"

	"gopherwood/internal/platform/test/testenv"
)

func TestVolume(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "volume")
	if _, err := Check(dir); err != nil || !isRoot() {
		t.Skip("needs root and FUSE: ", err)
	}
	v, err := PrepareVolume(dir)
	if err != nil && strings.Contains(err.Error(), "SYS_ADMIN") {
		testenv.Missing(t, "FUSE: ", err)
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	for range 2 {
		var written error
		err := v.ReplaceSocket(func() { written = os.WriteFile(v.Socket, nil, 0o600) })
		if err != nil || written != nil {
			t.Fatalf("replacing the socket: %v, %v", err, written)
		}
	}
	for _, name := range []string{dir + "/beside", v.MountPoint + "/below", v.Socket} {
		if err := os.WriteFile(name, nil, 0o600); !errors.Is(err, unix.EROFS) {
			t.Errorf("writing %s: %v", name, err)
		}
	}

	container := bindAsContainer(t, v)
	for range 3 {
		if again, err := PrepareVolume(dir); err != nil || again != v {
			t.Fatalf("prepared again: %v, %v", again, err)
		}
		empty := emptyFS{fs.NewNodeFS(new(fs.Inode), &fs.Options{}), func() error { return nil }}
		config := Config{Dir: v.MountPoint, Source: "a:1", Permanent: true, Logger: slog.New(slog.DiscardHandler)}
		m, err := New(empty, config)
		if err != nil {
			t.Fatal(err)
		}
		if err := m.Wait(ended(), t.Context()); err != nil || !m.isOnTop() {
			t.Fatalf("the mount has not stayed in place: %v", err)
		}
		expectReadOnly(t, container)
		if _, err := v.AddReadOnly(); err != nil {
			t.Fatal(err)
		}
		expectReadOnly(t, container)
		if e, err := mountedAt(container + "/read-only/fs"); e == nil || e.Device != m.device {
			t.Fatalf("the container has %+v, not the new mount: %v", e, err)
		}
	}
	table, err := os.ReadFile("/proc/self/mountinfo")
	if n := strings.Count(string(table), " "+dir); err != nil || n != 5 {
		t.Errorf("the volume has %d mounts, want 5: %v", n, err)
	}

	if _, err := PrepareVolume(filepath.Dir(dir)); err == nil || !strings.Contains(err.Error(), "not empty") {
		t.Errorf("a directory with files: %v", err)
	}
}

// bindAsContainer returns a directory to which a volume's mounts propagate.
func bindAsContainer(t *testing.T, v Volume) string {
	volume, dir := filepath.Dir(v.MountPoint), t.TempDir()
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	if err := errors.Join(
		unix.Mount("", volume, "", unix.MS_SHARED|unix.MS_REC, ""),
		unix.Mount(volume, dir, "", unix.MS_BIND|unix.MS_REC, ""),
		unix.Mount("", dir, "", unix.MS_SLAVE|unix.MS_REC, ""),
	); err != nil {
		t.Fatal(err)
	}
	return dir
}

func expectReadOnly(t *testing.T, volume string) {
	t.Helper()
	for _, name := range []string{"/read-only", "/read-only/fs"} {
		if err := unix.Chmod(volume+name, 0o777); !errors.Is(err, unix.EROFS) && !errors.Is(err, unix.ENOENT) {
			t.Errorf("changing %s: %v", name, err)
		}
	}
}
