package ark

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"gopherwood/ark"
	"gopherwood/internal/platform/test/testenv"
)

// TestMountPaths opens paths that another host has changed, and of which this host has just looked up every name.
func TestMountPaths(t *testing.T) {
	needFUSE(t)
	testenv.Long(t)
	f := newFleet(t, 1)
	f.start()
	other := f.mount()
	for name, m := range map[string]*mount{
		"Default": f.mount(), "LongCache": f.mount("--cache-timeout", "1h"), "PIDNamespace": f.mountInPIDNamespace("--cache-timeout", "1h"),
	} {
		for part, run := range map[string]func(f *fleet, here, there string){
			"Changed": changedPaths, "MovedDirectory": movedDirectory, "RenamedDirectory": renamedDirectory,
			"ReplacedFile": replacedInLoop, "SwappedDirectory": swappedInLoop, "ReplacedLink": replacedLink,
			"RemovedDirectory": removedDirectory,
		} {
			t.Run(name+"/"+part, func(t *testing.T) { run(f.in(t), m.path(name+part), other.path(name+part)) })
		}
	}
}

// mountInPIDNamespace starts a mount that sees all its callers as process 0, like one in a container.
func (f *fleet) mountInPIDNamespace(flags ...string) *mount {
	f.Helper()
	m := &mount{dir: publicDir(f.T)}
	f.Cleanup(m.abort)
	j := f.begin("unshare", slices.Concat([]string{"--pid", "--kill-child", newShell(f.T).path, "ark", "mount", "--servers", f.Connect(), m.dir}, flags)...)
	f.awaitOutput(j, "mounted")
	return m
}

// plant makes a directory with "file", which has a text, and with an empty file of that name.
func plant(dir, text string) error {
	return errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(dir+"/file", []byte(text), 0o644), os.WriteFile(dir+"/"+text, nil, 0o644))
}

func exchange(a, b string) error {
	return unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE)
}

// looks are the ways to find out whether a directory was planted with "new".
var looks = map[string]func(dir string) error{
	"open": func(dir string) error {
		got, err := os.ReadFile(dir + "/file")
		return errors.Join(err, sameBytes(got, []byte("new")))
	},
	"open of a new name": func(dir string) error { _, err := os.ReadFile(dir + "/new"); return err },
	"opendir": func(dir string) error {
		entries, err := os.ReadDir(dir)
		if err == nil && (len(entries) != 2 || entries[1].Name() != "new") {
			err = fmt.Errorf("got %v", entries)
		}
		return err
	},
}

// changedPaths changes each directory of a path in each way. Every look gets a tree of its own, since it refreshes the caches.
func changedPaths(f *fleet, here, there string) {
	const path = "/a/b/c"
	changes := map[string]func(dir, below string) error{
		"swapped":   func(dir, below string) error { return errors.Join(plant(dir+"2"+below, "new"), exchange(dir, dir+"2")) },
		"replaced":  func(dir, below string) error { return errors.Join(os.Rename(dir, dir+"2"), plant(dir+below, "new")) },
		"recreated": func(dir, below string) error { return errors.Join(os.RemoveAll(dir), plant(dir+below, "new")) },
		"renamed":   func(dir, _ string) error { return os.Rename(dir, dir+"2") },
	}
	n := 0
	for how, change := range changes {
		for end := len("/a"); end <= len(path); end += len("/a") {
			for what, look := range looks {
				n++
				tree := fmt.Sprint("/", n)
				f.must(plant(there+tree+path, "old"))
				f.expect(here+tree+path+"/file", []byte("old"))
				_, err := os.ReadDir(here + tree + path)
				f.must(err, change(there+tree+path[:end], path[end:]))
				if err := look(here + tree + path); how == "renamed" && !errors.Is(err, os.ErrNotExist) || how != "renamed" && err != nil {
					f.Errorf("%s in %s after %s was %s: %v", what, path, path[:end], how, err)
				}
			}
		}
	}
}

// movedDirectory opens relative to a directory that another host has moved. That stays the same directory, as a working directory does.
func movedDirectory(f *fleet, here, there string) {
	f.must(plant(there+"/a/work/sub", "old"))
	work := f.open(here+"/a/work", unix.O_PATH)
	expect := func(want string) {
		f.Helper()
		for range 3 {
			fd, err := unix.Openat(int(work.Fd()), "sub/file", unix.O_RDONLY|unix.O_CLOEXEC, 0)
			f.must(err)
			file := os.NewFile(uintptr(fd), "sub/file")
			got, err := io.ReadAll(file)
			f.must(err, file.Close(), sameBytes(got, []byte(want)))
		}
	}
	expect("old")
	f.must(os.Rename(there+"/a/work", there+"/moved"), plant(there+"/a/work/sub", "decoy"))
	expect("old")
	f.must(plant(there+"/next", "new"), exchange(there+"/next", there+"/moved/sub"))
	expect("new")
	f.must(plant(there+"/next", "newer"), os.Rename(there+"/next/file", there+"/moved/sub/file"))
	expect("newer")
	f.expect(here+"/a/work/sub/decoy", nil)
	f.expect(here+"/a/work/sub/file", []byte("decoy"))
}

// replacedLink opens both names of a file after one has been given to another file.
func replacedLink(f *fleet, here, there string) {
	f.must(plant(there, "old"), os.Link(there+"/file", there+"/latest"))
	f.expect(here+"/latest", []byte("old"))
	f.must(plant(there+"/next", "new"), os.Rename(there+"/next/file", there+"/latest"))
	f.expect(here+"/file", []byte("old"))
	f.expect(here+"/latest", []byte("new"))
}

// renamedDirectory opens by the new name of a directory whose old one has just been used.
func renamedDirectory(f *fleet, here, there string) {
	f.must(plant(there+"/before", "old"))
	f.expect(here+"/before/file", []byte("old"))
	f.must(os.Rename(there+"/before", there+"/after"))
	for _, text := range []string{"first", "second", "third"} {
		f.must(plant(there+"/next", text), os.Rename(there+"/next/file", there+"/after/file"))
		f.expect(here+"/after/file", []byte(text))
	}
}

// removedDirectory lists a directory that another host has removed since it was opened, as find does.
func removedDirectory(f *fleet, here, there string) {
	f.must(plant(there+"/gone", "old"))
	dir := f.open(here+"/gone", unix.O_DIRECTORY)
	f.must(os.RemoveAll(there + "/gone"))
	var st unix.Statx_t
	f.must(unix.Statx(int(dir.Fd()), "", unix.AT_EMPTY_PATH|unix.AT_STATX_FORCE_SYNC, unix.STATX_BASIC_STATS, &st))
	if names, err := dir.Readdirnames(-1); len(names) > 0 || (err != nil && !errors.Is(err, unix.ENOENT)) {
		f.Errorf("it has %q: %v", names, err)
	}
	f.must(plant(there+"/gone", "new"))
	f.expect(here+"/gone/file", []byte("new"))
}

func replacedInLoop(f *fleet, here, there string) {
	f.openWhilePublished(here+"/dir/file", func(version string) error {
		return errors.Join(os.MkdirAll(there+"/dir", 0o755), os.WriteFile(there+"/next", []byte(version), 0o644), os.Rename(there+"/next", there+"/dir/file"))
	})
}

func swappedInLoop(f *fleet, here, there string) {
	f.must(os.MkdirAll(there+"/dir", 0o755))
	f.openWhilePublished(here+"/dir/file", func(version string) error {
		return errors.Join(plant(there+"/"+version, version), exchange(there+"/"+version, there+"/dir"))
	})
}

// openWhilePublished reads a path from several threads. Each read succeeds, with at least the version that was published before it.
func (f *fleet) openWhilePublished(path string, publish func(version string) error) {
	f.must(publish("0"))
	var published, opens atomic.Int64
	ctx, stop := context.WithCancel(f.Context())
	g, ctx := errgroup.WithContext(ctx)
	for range openers {
		g.Go(func() error {
			for ; ctx.Err() == nil; opens.Add(1) {
				least := published.Load()
				text, err := os.ReadFile(path)
				if got, bad := strconv.ParseInt(string(text), 10, 64); err != nil || bad != nil || got < least {
					return fmt.Errorf("got %q and %v, want at least version %d", text, err, least)
				}
			}
			return nil
		})
	}
	var err error
	for versions := int64(mountSize(f.T, "VERSIONS", 40, 2000)); published.Load() < versions && ctx.Err() == nil && err == nil; {
		if err = publish(fmt.Sprint(published.Load() + 1)); err == nil {
			published.Add(1)
		}
	}
	stop()
	f.must(err, g.Wait())
	f.Logf("FIGURE %d opens of a path that was changed %d times, with no error", opens.Load(), published.Load())
}

// TestMountRestore restores a metadata backup under a mount that has cached the files as they were then.
func TestMountRestore(t *testing.T) {
	needFUSE(t)
	f, reader, writer := startMounted(t)
	s, want := newShell(t, "GOPHERWOOD_ARK="+f.Connect()), map[string][]byte{}
	for _, name := range []string{"untouched", "read", "chmod", "start", "end", "after-restore", "just-before"} {
		want[name] = pattern(1, chunkBytes+8192)
		f.must(os.WriteFile(writer.path(name), want[name], 0o644))
	}
	overwrite := func(name string, off int) {
		fill(want[name][off:off+4096], 1, 2, 0)
		file := f.open(writer.path(name), os.O_WRONLY)
		_, err := file.WriteAt(want[name][off:off+4096], int64(off))
		f.must(err, file.Close())
	}
	expectAll := func(m *mount) {
		for name, content := range want {
			f.expect(m.path(name), content)
		}
	}
	overwrite("just-before", 0)
	s.cluster(0, "", "backup", "backup", "--admin", f.Servers[0].AdminURL())
	expectAll(reader)
	overwrite("start", 0)
	overwrite("end", chunkBytes+4096)
	f.expect(writer.path("read"), want["read"])
	f.must(os.Chmod(writer.path("chmod"), 0o600))

	f.restart(func() {
		for _, one := range f.Servers {
			f.must(os.RemoveAll(filepath.Join(dataDir(one), "master")))
		}
		s.cluster(0, "", "restore", "backup", "--data-dir", filepath.Join(dataDir(f.Servers[0]), "master"), "--id", "1")
	})
	c := f.dial()
	f.until("all chains are whole", func() (bool, string) { return whole(t.Context(), c) })
	overwrite("after-restore", 0)
	log := f.open(writer.path("end"), os.O_WRONLY|os.O_APPEND)
	_, err := log.WriteString("an append must not hide the change")
	if err = errors.Join(err, log.Close()); !errors.Is(err, syscall.EIO) {
		t.Errorf("append to an overwritten chunk: %v, want EIO", err)
	}
	for _, name := range []string{"start", "end"} {
		if _, err := os.ReadFile(reader.path(name)); !errors.Is(err, syscall.EIO) {
			t.Errorf("read of %s: %v, want EIO", name, err)
		}
	}
	report, err := c.Check(t.Context(), ark.CheckOptions{})
	f.must(err)
	var named []string
	for _, p := range report.Files {
		named = append(named, p.Path+" "+p.Problem)
	}
	if slices.Sort(named); strings.Join(named, ", ") != "/end overwritten, /start overwritten" {
		t.Errorf("fsck names %q, want /end and /start as overwritten", named)
	}
	s.prints(11, "overwritten  /start", "fsck")
	s.ok("fsck", "--accept-overwritten")
	expectAll(reader)
	expectAll(writer)
	f.expectHealthy(c)
}
