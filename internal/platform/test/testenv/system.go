package testenv

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// maxSocketPath is the longest path of a Unix socket on macOS, in bytes. Linux allows four more.
const maxSocketPath = 103

// LinuxOnly skips a test on other systems, which lack the named feature.
func LinuxOnly(t testing.TB, feature string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux for " + feature)
	}
}

// SocketPath returns a path for a Unix socket, in a new directory that all users may search. A path in t.TempDir
// contains the test's name, and is often too long.
func SocketPath(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "")
	if err == nil {
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
		err = os.Chmod(dir, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "s")
	if len(path) > maxSocketPath {
		Missing(t, "a TMPDIR that is short enough for Unix sockets")
	}
	return path
}

// NeedSharedTempDir calls Missing unless other users can reach the temporary directory.
func NeedSharedTempDir(t testing.TB) {
	t.Helper()
	for dir := os.TempDir(); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err != nil || info.Mode()&0o001 == 0 {
			Missing(t, "a TMPDIR that other users can reach")
		}
	}
}
