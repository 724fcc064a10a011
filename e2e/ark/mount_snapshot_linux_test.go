package ark

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/ark"
)

// versionedSizes are those of an inline file, and of one with two chunks.
var versionedSizes = []int{100, chunkBytes + 5000}

// TestMountSnapshots changes files that have a snapshot on one mount, and reads both versions on another.
func TestMountSnapshots(t *testing.T) {
	needFUSE(t)
	f := startAlone(t)
	a, b := f.mount(), f.mount()
	t.Run("Changes", func(t *testing.T) { changesOfSharedFiles(f.in(t), a, b) })
	t.Run("Refusals", func(t *testing.T) { readOnlySnapshot(f.in(t), a, b) })
	t.Run("OpenFiles", func(t *testing.T) { snapshotOfOpenFiles(f.in(t), a, b) })
	t.Run("Cache", func(t *testing.T) { readsAreUses(f.in(t), a, b) })
	t.Run("CacheUnderLeases", func(t *testing.T) { evictionUnderLeases(f.in(t), b) })
	if report, err := f.dial().Check(t.Context(), ark.CheckOptions{}); err != nil || report.AffectedFiles > 0 {
		t.Errorf("fsck: %+v, %v", report, err)
	}
}

func (f *fleet) takeSnapshot(dir, name string) {
	f.Helper()
	_, err := f.dial().Snapshots().Create(f.Context(), dir, name)
	f.must(err)
}

// changeInPlace changes a file that has some data, and returns what it must then have.
type changeInPlace func(f *fleet, path string, old []byte) []byte

var changesInPlace = map[string]changeInPlace{
	"redirect": func(f *fleet, path string, _ []byte) []byte {
		f.tool("sh", "-c", `printf new > "$0"`, path)
		return []byte("new")
	},
	"cp": func(f *fleet, path string, old []byte) []byte {
		source, data := f.TempDir()+"/source", pattern(2, len(old))
		f.must(os.WriteFile(source, data, 0o644))
		f.tool("cp", source, path)
		return data
	},
	"append": func(f *fleet, path string, old []byte) []byte {
		f.tool("sh", "-c", `printf new >> "$0"`, path)
		return append(slices.Clone(old), "new"...)
	},
	"shorten": func(f *fleet, path string, old []byte) []byte {
		f.must(os.Truncate(path, 50))
		return old[:50]
	},
	"extend": func(f *fleet, path string, old []byte) []byte {
		f.must(os.Truncate(path, int64(len(old)+chunkBytes)))
		return append(slices.Clone(old), make([]byte, chunkBytes)...)
	},
	"mmap": func(f *fleet, path string, old []byte) []byte {
		file := f.open(path, os.O_RDWR)
		mapped := f.mapShared(file, len(old), unix.PROT_READ|unix.PROT_WRITE)
		copy(mapped, "new")
		f.must(unix.Msync(mapped, unix.MS_SYNC), unix.Munmap(mapped), file.Close())
		return append([]byte("new"), old[3:]...)
	},
}

func changesOfSharedFiles(f *fleet, a, b *mount) {
	each := func(do func(name string, change changeInPlace, old []byte)) {
		for kind, change := range changesInPlace {
			for _, size := range versionedSizes {
				do(fmt.Sprint(kind, size), change, pattern(1, size))
			}
		}
	}
	f.must(os.Mkdir(a.path("live"), 0o755))
	each(func(name string, _ changeInPlace, old []byte) { f.must(os.WriteFile(a.path("live", name), old, 0o644)) })
	direct := make(map[string]*os.File)
	each(func(name string, _ changeInPlace, old []byte) { // so that both mounts know the files from before
		f.expect(b.path("live", name), old)
		direct[name] = f.open(b.path("live", name), os.O_RDONLY|unix.O_DIRECT)
	})
	f.takeSnapshot("/live", "/old")
	each(func(name string, change changeInPlace, old []byte) {
		before, err := os.Stat(a.path("live", name))
		f.must(err)
		want := change(f, a.path("live", name), old)
		f.until(name+" is new for a descriptor with O_DIRECT", func() (bool, string) {
			err := startsWith(direct[name], want)
			return err == nil, fmt.Sprint(err)
		})
		for _, m := range []*mount{b, a} {
			f.expect(m.path("live", name), want)
			f.expect(m.path("old", name), old)
		}
		f.must(startsWith(f.open(b.path("old", name), os.O_RDONLY|unix.O_DIRECT), old))
		if after, err := os.Stat(a.path("live", name)); err != nil || !os.SameFile(before, after) {
			f.Errorf("%s has another inode: %v", name, err)
		}
	})
}

// startsWith compares the first page of a file, with an aligned buffer.
func startsWith(file *os.File, want []byte) error {
	return withBuffer(func(into []byte) error {
		page := os.Getpagesize()
		n, err := unix.Pread(int(file.Fd()), into[:page], 0)
		return cmp.Or(err, sameBytes(into[:max(n, 0)], want[:min(len(want), page)]))
	})
}

func readOnlySnapshot(f *fleet, a, b *mount) {
	f.must(os.Mkdir(a.path("project"), 0o755))
	f.busyDir(a, "project/data")
	f.takeSnapshot("/project/data", "/project/v1")
	for _, m := range []*mount{a, b, f.mount("--defer-changes")} {
		file, fresh := m.path("project/v1/0"), m.path("project/v1/new")
		for what, err := range map[string]error{
			"write": os.WriteFile(file, nil, 0o644), "create": os.WriteFile(fresh, nil, 0o644),
			"truncate": os.Truncate(file, 1), "chmod": os.Chmod(file, 0o600), "unlink": syscall.Unlink(file),
			"touch": os.Chtimes(file, time.Now(), time.Now()), "mkdir": os.Mkdir(fresh, 0o755),
			"rename": os.Rename(file, m.path("project/out")), "link": os.Link(file, m.path("project/out")),
			"replace": os.Rename(m.path("project/data/1"), file), "setxattr": unix.Setxattr(file, "user.a", nil, 0),
		} {
			if !errors.Is(err, syscall.EROFS) {
				f.Errorf("%s: %v", what, err)
			}
		}
		locked := f.open(file, os.O_RDONLY)
		f.must(flock(locked, unix.LOCK_SH), locked.Close())
	}
	for _, m := range []*mount{f.mount("--defer-changes"), a} {
		out, err := runTool(f.Context(), "env", "LC_ALL=C", "rm", "-rf", m.path("project"))
		if err == nil || !strings.Contains(out, "Read-only file system") {
			f.Errorf("rm -rf: %s, %v", out, err)
		}
		for i := range 3 {
			f.expect(b.path("project/v1", fmt.Sprint(i)), pattern(1, 100))
		}
	}
	f.must(f.dial().Snapshots().Delete(f.Context(), "/project/v1"))
	f.must(syscall.Rmdir(a.path("project")))
}

// snapshotOfOpenFiles takes a small file as of its last sync, and what a mount has deferred.
func snapshotOfOpenFiles(f *fleet, a, b *mount) {
	f.busyDir(a, "open")
	log := f.open(a.path("open/log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND)
	_, err := log.WriteString("synced")
	f.must(err, log.Sync())
	deferring := f.mount("--defer-changes")
	f.busyDir(deferring, "open/deferred")
	f.must(os.Remove(deferring.path("open/deferred/0")))
	f.takeSnapshot("/open", "/while-open")
	_, err = log.WriteString(", later")
	f.must(err, log.Close())
	f.expect(b.path("open/log"), []byte("synced, later"))
	f.expect(b.path("while-open/log"), []byte("synced"))
	f.expect(b.path("while-open/deferred/2"), pattern(1, 100))
	if err := statAll(b.path("while-open/deferred/0")); !errors.Is(err, syscall.ENOENT) {
		f.Errorf("a file that was removed before the snapshot: %v", err)
	}
}

// readsAreUses reads files, which the mounts soon have in their caches, until one that was written later has expired.
func readsAreUses(f *fleet, a, b *mount) {
	c := f.dial()
	f.must(os.Mkdir(a.path("cache"), 0o755))
	f.must(c.Caches().Set(f.Context(), ark.Cache{Path: "/cache", MaxAge: time.Hour}, false))
	for _, name := range []string{"here", "there", "touched", "unused"} {
		f.must(os.WriteFile(a.path("cache", name), pattern(1, 100), 0o644))
	}
	use := func() {
		f.expect(a.path("cache/here"), pattern(1, 100))
		f.expect(b.path("cache/there"), pattern(1, 100))
		f.must(os.Chtimes(b.path("cache/touched"), time.Now(), time.Now()))
	}
	f.must(c.Caches().Set(f.Context(), ark.Cache{Path: "/cache", MaxAge: 5 * time.Second}, false))
	for range 2 { // the second file is younger than the first reads
		f.until("the unused file has expired for both mounts", func() (bool, string) {
			use()
			here, there := statAll(a.path("cache/unused")), statAll(b.path("cache/unused"))
			return errors.Is(here, syscall.ENOENT) && errors.Is(there, syscall.ENOENT), fmt.Sprint(here, there)
		})
		use()
		f.must(os.WriteFile(a.path("cache/unused"), nil, 0o644))
	}
}

// evictionUnderLeases fills a cache from a mount that defers its changes, and so knows the directory without asking.
func evictionUnderLeases(f *fleet, other *mount) {
	const kept, written = 4, 40
	m := f.mount("--defer-changes")
	f.must(os.Mkdir(m.path("leased"), 0o755))
	f.must(f.dial().Caches().Set(f.Context(), ark.Cache{Path: "/leased", MaxBytes: kept * 100}, false))
	f.must(os.Mkdir(m.path("leased/sub"), 0o755))
	for i := range written {
		f.must(os.WriteFile(m.path("leased/sub", fmt.Sprint(i)), pattern(uint64(i+1), 100), 0o644))
	}
	for _, m := range []*mount{m, other} {
		f.until("the mount finds only the files that were kept", func() (bool, string) {
			var found []int
			for i := range written {
				if statAll(m.path("leased/sub", fmt.Sprint(i))) == nil {
					found = append(found, i)
				}
			}
			listed, err := os.ReadDir(m.path("leased/sub"))
			return len(found) == kept && len(listed) == kept, fmt.Sprint(found, listed, err)
		})
	}
	f.must(os.RemoveAll(m.path("leased")))
}
