package ark

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/e2e/internal/ensemble"
)

// TestMountBuild clones this project and builds it on one mount, then checks the clone and runs the program on another.
// At full size, Go's build cache is on the mount too.
func TestMountBuild(t *testing.T) {
	needAllMountTests(t)
	f, a, b := startMounted(t)
	root, err := ensemble.Root()
	f.must(err)
	began := time.Now()
	f.tool("git", "clone", "--quiet", "--no-local", root, a.path("clone"))
	cloned := time.Now()
	if os.Getenv("GOPHERWOOD_MOUNT") == "full" {
		t.Setenv("GOCACHE", a.path("go-cache"))
	}
	t.Setenv("CGO_ENABLED", "0")
	f.tool("go", "-C", a.path("clone"), "build", "-pgo=off", "-trimpath", "-o", "gopherwood", "./cmd/gopherwood")
	t.Logf("FIGURE git clone took %.1f s, go build %.1f s", cloned.Sub(began).Seconds(), time.Since(cloned).Seconds())
	f.tool("git", "-C", b.path("clone"), "fsck", "--full")
	if changes := f.tool("git", "-C", b.path("clone"), "status", "--porcelain"); changes != "" {
		t.Errorf("the clone differs from its commit:\n%s", changes)
	}
	f.tool(b.path("clone", "gopherwood"), "ark", "status", "--servers", f.Connect())
	f.must(os.RemoveAll(a.path("clone")))
}

// TestMountRsync copies a tree, changes it and copies it again. Each time it is compared through a new mount.
func TestMountRsync(t *testing.T) {
	needAllMountTests(t)
	f := newFleet(t, 3)
	f.start()
	a, source, files := f.mount(), t.TempDir(), mountSize(t, "FILES", 200, 10_000)
	for version, n := range []int{files, files / 2} {
		f.must(os.RemoveAll(source))
		f.makeTree(source, uint64(version+1), n)
		began := time.Now()
		f.tool("rsync", "-aHXS", "--delete", source+"/", a.path("copy"))
		t.Logf("FIGURE rsync of %d files took %.1f s", n, time.Since(began).Seconds())
		copied := f.mount().path("copy")
		if changes := f.tool("rsync", "-aHX", "--delete", "--checksum", "--dry-run", "--itemize-changes", source+"/", copied); changes != "" {
			t.Fatalf("the copy differs:\n%.4000s", changes)
		}
	}
}

// makeTree creates files of all sizes with owners, modes, times, extended attributes and links, and a few special ones.
func (f *fleet) makeTree(root string, version uint64, files int) {
	f.Helper()
	r := rand.New(rand.NewPCG(version, 0))
	for i := range files {
		name := filepath.Join(root, fmt.Sprintf("dir %d/%d/file-é-%d", i%7, i%31, i))
		modified := time.Unix(r.Int64N(1<<31), r.Int64N(1e9))
		f.must(os.MkdirAll(filepath.Dir(name), 0o750), os.WriteFile(name, pattern(r.Uint64(), r.IntN(1<<r.IntN(21))), 0o600),
			os.Chown(name, r.IntN(3)*1000, r.IntN(3)*1000), unix.Chmod(name, r.Uint32N(0o10000)), os.Chtimes(name, modified, modified))
		switch r.IntN(8) {
		case 0:
			f.must(os.Link(name, filepath.Join(root, fmt.Sprint("hard-", i))))
		case 1:
			f.must(os.Symlink(filepath.Base(name), name+".link"))
		case 2:
			f.must(unix.Setxattr(name, fmt.Sprint("user.name", version), pattern(version, r.IntN(1000)), 0))
		case 3:
			f.must(unix.Setxattr(filepath.Dir(name), "user.dir", pattern(version, r.IntN(100)), 0))
		}
	}
	sparse := f.open(filepath.Join(root, "sparse"), os.O_WRONLY|os.O_CREATE)
	_, err := sparse.WriteAt(pattern(version, 5000), 3*chunkBytes-100)
	f.must(err, sparse.Truncate(int64(5+version)*chunkBytes), sparse.Close(),
		unix.Mkfifo(filepath.Join(root, "fifo"), 0o640), unix.Mknod(filepath.Join(root, "null"), unix.S_IFCHR|0o666, int(unix.Mkdev(1, 3))))
}

// TestMountLoader imitates a training job: one host reads shuffled records from memory-mapped shards and loads
// checkpoints, while another writes checkpoints and renames them into place.
func TestMountLoader(t *testing.T) {
	needAllMountTests(t)
	f, a, b := startMounted(t)
	t.Log("FIGURE", f.tool("python3", "testdata/loader.py", a.dir, b.dir, strconv.Itoa(mountSize(t, "MIB", 32, 2048))))
}
