package transfer

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"gopherwood/internal/platform/test/testenv"
)

func TestDescend(t *testing.T) {
	f := &fixture{T: t}
	t.Chdir(t.TempDir())
	long := strings.Repeat(strings.Repeat("n", 199)+"/", 30) // 20 of these fit into a system call
	root, err := os.OpenRoot(".")
	f.must(err)
	defer root.Close()
	f.must(root.MkdirAll(long, 0o700), root.MkdirAll("a/b/c", 0o700), root.Symlink("b", "a/link"))
	probe, err := unix.Openat2(unix.AT_FDCWD, ".", &unix.OpenHow{})
	if err != nil {
		testenv.Missing(t, "openat2, which needs Linux 5.6")
	}
	f.must(unix.Close(probe))
	for rel, want := range map[string]string{
		"a/b/c/file": "file", "file": "file", "a/link/c/file": "a/link/c/file", long + "file": long[4000:] + "file",
	} {
		dir, rest := descend(unix.AT_FDCWD, rel)
		localName{dir: dir}.closeDir()
		if rest != want {
			t.Errorf("%.20s: %d bytes are left, want %d", rel, len(rest), len(want))
		}
	}
	mkdir := func(n localName) error { return unix.Mkdirat(n.dir, n.name, 0o700) }
	f.must(withName(location{".", long + "made"}, "mkdir", mkdir), root.Remove(long+"made"))
	if withName(location{".", "a/link/c/made"}, "mkdir", mkdir) == nil {
		t.Error("a directory was made through a link")
	}
}

// A walk that resolved each directory's path would not find the lower ones after a rename.
func TestWalkResolvesNoPaths(t *testing.T) {
	f := newFixture(t, startServer(t))
	f.must(f.client.MkdirAll(f.Context(), "/t/a/b/c", 0o755))
	source, visited := arkSource{f.client}, 0
	top, err := source.stat(f.Context(), "/t")
	f.must(err, f.client.Rename(f.Context(), "/t", "/renamed"))
	count := func(*entry) bool {
		visited++
		return true
	}
	w := walker{source: source, visit: count, fail: func(_ string, err error) { t.Error(err) }}
	w.walk(f.Context(), &entry{metadata: top, from: "/t"}, nil)
	if visited != 4 {
		t.Errorf("%d directories were visited, want 4", visited)
	}
}
