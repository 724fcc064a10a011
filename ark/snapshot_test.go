package ark_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/test/poll"
)

const (
	largeBytes  = 5*smallChunk + 123 // of /live/large
	inlineBytes = 300                // of /live/inline
)

// liveTree is a server with a trash, and a directory /live that has entries of every kind.
type liveTree struct {
	*memoryCluster
	c *ark.Client
}

func withLiveTree(t *testing.T, test func(*liveTree)) {
	t.Parallel()
	adjust := func(cfg *server.Config) {
		cfg.Env.Trash = 0
		withRoomForInlineData(cfg)
	}
	inMemoryWith(t, 1, adjust, func(_ *testing.T, m *memoryCluster) {
		l := &liveTree{m, m.patientClient()}
		m.plant(l.c, "/live/sub/small")
		m.must(l.c.Mkdir(m.ctx, "/live/hollow", 0o755))
		m.must(l.c.WriteFile(m.ctx, "/live/empty", nil))
		m.must(l.c.WriteFile(m.ctx, "/live/large", some(1, largeBytes)))
		m.must(l.c.Link(m.ctx, "/live/large", "/live/sub/twin"))
		m.must(l.c.Symlink(m.ctx, "large", "/live/link"))
		m.must(l.c.Mknod(m.ctx, "/live/pipe", ark.Node{Type: fs.ModeNamedPipe}))
		m.must(l.c.Setxattr(m.ctx, "/live/large", "user.label", []byte("old"), 0))
		m.mounted()("inline", some(2, inlineBytes))
		m.must(l.c.Rename(m.ctx, "/inline", "/live/inline"))
		m.must(l.c.Chmod(m.ctx, "/live/inline", 0o644))
		poll.Until(m, "the inline file is closed", func() bool {
			a, _ := m.ask(wire.Query{Path: "/live/inline"})
			return a.Inline && a.Writers() == 0
		})
		test(l)
	})
}

// snapshot makes a snapshot of /live, and returns its description.
func (l *liveTree) snapshot(name string) map[string]string {
	l.Helper()
	_, err := l.c.Snapshots().Create(l.ctx, "/live", name)
	l.must(err)
	return l.describe(name)
}

// describe returns the attributes and the checksum of each entry of a tree.
func (l *liveTree) describe(top string) map[string]string {
	l.Helper()
	all := make(map[string]string)
	l.must(fs.WalkDir(l.c.FS(top), ".", func(name string, _ fs.DirEntry, err error) error {
		l.must(err)
		full := path.Join(top, name)
		info, err := l.c.Lstat(l.ctx, full)
		l.must(err)
		n := info.Sys().(*ark.Inode)
		all[name] = fmt.Sprint(info.Mode(), n.UID, n.GID, n.Links, n.Target, info.ModTime().UnixNano())
		if info.Mode().IsRegular() {
			data, err := l.c.ReadFile(l.ctx, full)
			l.must(err)
			label, _ := l.c.Getxattr(l.ctx, full, "user.label") // most have none
			all[name] += fmt.Sprintf(" %d %.4x %s", len(data), sha256.Sum256(data), label)
		}
		return nil
	}))
	return all
}

func (l *liveTree) shows(top string, want map[string]string) {
	l.Helper()
	if got := l.describe(top); !maps.Equal(got, want) {
		l.Fatalf("%s has\n%v, want\n%v", top, got, want)
	}
}

func (l *liveTree) inode(name string) *ark.Inode {
	l.Helper()
	info, err := l.c.Lstat(l.ctx, name)
	l.must(err)
	return info.Sys().(*ark.Inode)
}

// patch writes to a file in place.
func (l *liveTree) patch(name string, off int64, text string) {
	l.Helper()
	f := l.open(l.c, name, os.O_WRONLY)
	l.must(second(f.WriteAt([]byte(text), off)))
	l.must(f.Close())
}

// patched returns a copy of data with a text at an offset.
func patched(data []byte, off int, text string) []byte {
	data = append(slices.Clone(data), make([]byte, max(0, off+len(text)-len(data)))...)
	copy(data[off:], text)
	return data
}

// everyChange returns the changes that a client can make to a copy of /live.
func (l *liveTree) everyChange(top string) map[string]func() error {
	c, ctx := l.c, l.ctx
	opening := func(name string, flag int) func() error {
		return func() error {
			f, err := c.OpenFile(ctx, top+name, flag, 0o644)
			if err != nil {
				return err
			}
			return errors.Join(second(f.Write([]byte("new"))), f.Close())
		}
	}
	return map[string]func() error{
		"write":             opening("/large", os.O_WRONLY),
		"write inline":      opening("/inline", os.O_RDWR),
		"write empty":       opening("/empty", os.O_WRONLY),
		"write by link":     opening("/link", os.O_WRONLY),
		"append":            opening("/large", os.O_WRONLY|os.O_APPEND),
		"overwrite":         opening("/large", os.O_WRONLY|os.O_TRUNC),
		"create":            opening("/sub/new", os.O_WRONLY|os.O_CREATE),
		"put":               func() error { return c.WriteFile(ctx, top+"/new", []byte("new")) },
		"replace":           func() error { return c.WriteFile(ctx, top+"/large", some(3, largeBytes)) },
		"shorten":           func() error { return c.Truncate(ctx, top+"/large", 10) },
		"shorten inline":    func() error { return c.Truncate(ctx, top+"/inline", 10) },
		"extend":            func() error { return c.Truncate(ctx, top+"/large", 2*largeBytes) },
		"extend empty":      func() error { return c.Truncate(ctx, top+"/empty", 10) },
		"clear":             func() error { return c.Truncate(ctx, top+"/large", 0) },
		"chmod":             func() error { return c.Chmod(ctx, top+"/large", 0o600) },
		"chmod top":         func() error { return c.Chmod(ctx, top, 0o700) },
		"chown":             func() error { return c.Chown(ctx, top+"/sub", 7, 7) },
		"chtimes":           func() error { return c.Chtimes(ctx, top+"/large", time.Unix(1, 0)) },
		"setxattr":          func() error { return c.Setxattr(ctx, top+"/large", "user.label", []byte("new"), 0) },
		"removexattr":       func() error { return c.Removexattr(ctx, top+"/large", "user.label") },
		"mkdir":             func() error { return c.Mkdir(ctx, top+"/new", 0o755) },
		"mkdir all":         func() error { return c.MkdirAll(ctx, top+"/hollow/a/b", 0o755) },
		"symlink":           func() error { return c.Symlink(ctx, "x", top+"/new") },
		"mknod":             func() error { return c.Mknod(ctx, top+"/new", ark.Node{Type: fs.ModeNamedPipe}) },
		"link into":         func() error { return c.Link(ctx, "/outside", top+"/new") },
		"link out of":       func() error { return c.Link(ctx, top+"/large", "/new") },
		"replace with link": func() error { return c.ReplaceWithLink(ctx, "/outside", top+"/large") },
		"remove":            func() error { return c.Remove(ctx, top+"/large") },
		"rmdir":             func() error { return c.Remove(ctx, top+"/hollow") },
		"remove subtree":    func() error { return c.RemoveAll(ctx, top+"/sub") },
		"check removal":     func() error { return c.CheckRemoveAll(ctx, top+"/sub") },
		"remove all":        func() error { return c.RemoveAll(ctx, top) },
		"rename within":     func() error { return c.Rename(ctx, top+"/large", top+"/new") },
		"rename into":       func() error { return c.Rename(ctx, "/outside", top+"/new") },
		"rename out of":     func() error { return c.Rename(ctx, top+"/sub", "/new") },
		"clone into":        func() error { return c.Snapshots().Clone(ctx, "/snaps/s/sub", top+"/new") },
		"mark as cache":     func() error { return c.Caches().Set(ctx, ark.Cache{Path: top, MaxBytes: 1}, true) },
		"snapshot into": func() error {
			_, err := c.Snapshots().Create(ctx, "/snaps/s/sub", top+"/new")
			return err
		},
	}
}

func TestSnapshotRefusesEveryChange(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		l.plant(l.c, "/outside", "/snaps/note")
		want := l.snapshot("/snaps/s")
		l.shows("/live", want)
		changes := l.everyChange("/snaps/s")
		changes["check parent"] = func() error { return l.c.CheckRemoveAll(l.ctx, "/snaps") }
		changes["remove parent"] = func() error { return l.c.RemoveAll(l.ctx, "/snaps") }
		for _, name := range slices.Sorted(maps.Keys(changes)) {
			if err := changes[name](); !errors.Is(err, ark.ErrReadOnly) || !errors.Is(err, syscall.EROFS) {
				l.Errorf("%s: %v", name, err)
			}
		}
		l.shows("/snaps/s", want)
		l.lists(l.c, "/", "live", "outside", "snaps")
	})
}

// Each change is made in a clone of its own, which also has a snapshot.
func TestChangesOfSharedFilesLeaveSnapshotsAlone(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		l.plant(l.c, "/snaps/note")
		want := l.snapshot("/snaps/s")
		for _, name := range slices.Sorted(maps.Keys(l.everyChange(""))) {
			top := "/" + strings.ReplaceAll(name, " ", "-")
			l.plant(l.c, "/outside")
			l.must(l.c.RemoveAll(l.ctx, "/new"))
			l.must(l.c.Snapshots().Clone(l.ctx, "/snaps/s", top))
			_, err := l.c.Snapshots().Create(l.ctx, top, "/snaps"+top)
			l.must(err)
			if err := l.everyChange(top)[name](); err != nil {
				l.Errorf("%s: %v", name, err)
			}
			l.shows("/snaps"+top, want)
		}
		l.shows("/snaps/s", want)
		l.shows("/live", want)
		large, inline := some(1, largeBytes), some(2, inlineBytes)
		for name, data := range map[string][]byte{
			"/write/sub/twin": patched(large, 0, "new"), "/write-inline/inline": patched(inline, 0, "new"),
			"/append/large": patched(large, largeBytes, "new"), "/overwrite/sub/twin": []byte("new"),
			"/replace/sub/twin": large, "/shorten/large": large[:10], "/shorten-inline/inline": inline[:10],
			"/extend/large": patched(large, 2*largeBytes, ""), "/clear/large": nil, "/write-empty/empty": []byte("new"),
		} {
			l.has(l.c, name, data)
		}
	})
}

func TestSnapshotsAreListed(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		began := time.Now().Truncate(time.Millisecond)
		made, err := l.c.Snapshots().Create(l.ctx, "/live/sub", "/live/z")
		l.must(err)
		want := ark.Snapshot{Path: "/live/z", Source: "/live/sub", Time: made.Time, Files: 2}
		want.Bytes = largeBytes + int64(len("/live/sub/small"))
		if made != want || made.Time.Before(began) || made.Time.After(time.Now()) {
			l.Errorf("got %+v, want %+v", made, want)
		}
		if nested, found := l.snapshot("/live/a")["z"]; found {
			l.Errorf("a snapshot has another one: %s", nested)
		}
		l.must(l.c.Rename(l.ctx, "/live/z", "/b"))
		all, err := l.c.Snapshots().All(l.ctx)
		if want.Path = "/b"; err != nil || len(all) != 2 || all[0] != want || all[1].Path != "/live/a" {
			l.Errorf("%+v, %v", all, err)
		}
		l.must(l.c.Snapshots().Delete(l.ctx, "/b"))
		l.must(l.c.Snapshots().Delete(l.ctx, "/live/a"))
		if all, err := l.c.Snapshots().All(l.ctx); err != nil || len(all) != 0 {
			l.Errorf("after the deletions: %+v, %v", all, err)
		}
	})
}

func TestSnapshotCallsRefuseWrongPaths(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		want, s := l.snapshot("/s"), l.c.Snapshots()
		create := func(dir, name string) error {
			_, err := s.Create(l.ctx, dir, name)
			return err
		}
		l.must(l.c.Symlink(l.ctx, "/s", "/latest"))
		l.fails(create("/none", "/new"), fs.ErrNotExist)
		l.fails(create("/live", "/none/new"), fs.ErrNotExist)
		l.fails(create("/live/large", "/new"), syscall.ENOTDIR)
		l.fails(create("/live", "/live/large/new"), syscall.ENOTDIR)
		l.fails(create("/live", "/s"), fs.ErrExist)
		l.fails(create("/live", "/live/hollow"), fs.ErrExist)
		l.fails(s.Clone(l.ctx, "/s", "/live"), fs.ErrExist)
		l.fails(s.Delete(l.ctx, "/none"), fs.ErrNotExist)
		for what, err := range map[string]error{
			"a snapshot as the root": create("/live", "/"), "a clone of a live tree": s.Clone(l.ctx, "/live", "/new"),
			"a live tree": s.Delete(l.ctx, "/live"), "a part": s.Delete(l.ctx, "/s/sub"),
			"the root": s.Delete(l.ctx, "/"),
			"a file":   s.Delete(l.ctx, "/live/large"), "a link": s.Delete(l.ctx, "/latest"),
		} {
			if err == nil {
				l.Errorf("%s is accepted", what)
			}
		}
		l.lists(l.c, "/", "latest", "live", "s")
		l.shows("/s", want)
		l.shows("/live", want)
	})
}

func TestSnapshotOfTheRoot(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		want := l.snapshot("/s")
		_, err := l.c.Snapshots().Create(l.ctx, "/", "/all")
		l.must(err)
		l.lists(l.c, "/all", "live")
		l.shows("/all/live", want)
	})
}

func TestSnapshotOfOpenFiles(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		other := l.patientClient()
		reader := l.open(other, "/live/sub/small", os.O_RDONLY)
		empty := l.open(other, "/live/empty", os.O_WRONLY)
		writer := l.open(other, "/live/large", os.O_WRONLY)
		l.must(second(writer.WriteAt([]byte("half"), 0)))
		_, err := l.c.Snapshots().Create(l.ctx, "/live", "/s")
		refused, ok := errors.AsType[*ark.RefusedError](err)
		if !ok || !strings.Contains(refused.Reason, `"/live/large"`) {
			l.Fatalf("while a file is being written: %v", err)
		}
		l.lists(l.c, "/", "live")

		closed := make(chan error)
		time.AfterFunc(time.Second, func() {
			closed <- errors.Join(second(writer.WriteAt([]byte("rest"), largeBytes)), writer.Close())
		})
		want := l.snapshot("/s")
		l.must(<-closed)
		l.has(l.c, "/s/large", patched(patched(some(1, largeBytes), 0, "half"), largeBytes, "rest"))
		l.must(second(empty.Write(some(4, largeBytes))))
		l.must(errors.Join(empty.Close(), reader.Close()))
		l.has(l.c, "/s/empty", nil)
		l.shows("/s", want)
	})
}

// A writer learns that a file is shared when it opens it, and must still copy it after other snapshots came and went.
func TestSnapshotOfASharedFileThatIsOpen(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		want := l.snapshot("/first")
		writer := l.open(l.patientClient(), "/live/large", os.O_WRONLY)
		l.must(l.c.Snapshots().Delete(l.ctx, "/first"))
		l.snapshot("/second")
		l.must(second(writer.WriteAt([]byte("new"), 0)))
		l.must(writer.Close())
		l.shows("/second", want)
		l.has(l.c, "/live/large", patched(some(1, largeBytes), 0, "new"))
	})
}

func TestDiff(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		differs := func(from, to string, want ...string) {
			l.Helper()
			var got []string
			l.must(l.c.Snapshots().Diff(l.ctx, from, to, func(d ark.Difference) error {
				got = append(got, d.Change+" "+d.Path+map[bool]string{true: "/"}[d.IsDir])
				return nil
			}))
			if !slices.Equal(got, want) {
				l.Errorf("from %s to %s:\n%q, want\n%q", from, to, got, want)
			}
		}
		writer := l.open(l.c, "/live/inline", os.O_WRONLY) // it changes nothing
		l.snapshot("/live/old")
		l.must(writer.Close())
		l.must(l.c.Snapshots().Clone(l.ctx, "/live/old", "/clone"))
		differs("/live/old", "/live")
		differs("/clone", "/live/old")
		l.must(l.c.Setxattr(l.ctx, "/clone/large", "user.label", []byte("new"), 0))
		differs("/live/old", "/clone", "attributes large", "attributes sub/twin")

		l.patch("/live/inline", 0, "x")
		l.patch("/live/large", 0, "x")
		l.remove(l.c, "/live/empty", "/live/link", "/live/sub/small")
		l.plant(l.c, "/live/empty/f", "/live/new/f")
		l.must(l.c.Symlink(l.ctx, "other", "/live/link"))
		l.must(l.c.Chmod(l.ctx, "/live/hollow", 0o700))
		want := []string{
			"modified empty/", "added empty/f", "attributes hollow/",
			"modified inline", "modified large", "modified link",
			"added new/", "added new/f", "removed sub/small", "modified sub/twin",
		}
		l.snapshot("/new")
		differs("/live/old", "/live", want...)
		differs("/live/old", "/new", want...)
		differs("/new/sub", "/live/old/sub", "added small", "modified twin")

		stop := func(ark.Difference) error { return fs.ErrClosed }
		l.fails(l.c.Snapshots().Diff(l.ctx, "/live/old", "/new", stop), fs.ErrClosed)
		l.fails(l.c.Snapshots().Diff(l.ctx, "/new", "/none", stop), fs.ErrNotExist)
		l.fails(l.c.Snapshots().Diff(l.ctx, "/new/large", "/new", stop), syscall.ENOTDIR)
	})
}

func TestConcurrentSnapshots(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		const clients = 4
		results := make(chan error)
		for i := range clients {
			c := l.patientClient()
			go func() {
				_, err := c.Snapshots().Create(l.ctx, "/live", fmt.Sprint("/s", i))
				results <- err
			}()
		}
		for range clients {
			l.must(<-results)
		}
		for i := range clients {
			l.shows(fmt.Sprint("/s", i), l.describe("/live"))
		}
	})
}

func TestEmptySnapshotIsNeitherRemovedNorReplaced(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		_, err := l.c.Snapshots().Create(l.ctx, "/live/hollow", "/s")
		l.must(err)
		l.fails(l.c.Remove(l.ctx, "/s"), ark.ErrReadOnly)
		l.fails(l.c.Rename(l.ctx, "/live/sub", "/s"), ark.ErrReadOnly)
		l.must(l.c.Snapshots().Delete(l.ctx, "/s"))
	})
}

func TestTrashAndQuotasLeaveASnapshotAlone(t *testing.T) {
	withLiveTree(t, func(l *liveTree) {
		want := l.snapshot("/s")
		l.must(l.c.RemoveAll(l.ctx, "/live"))
		for _, into := range []string{"/s", "/s/hollow", "/s/new"} {
			o := under("/live")
			o.Into = into
			if r, err := l.c.Trash().Restore(l.ctx, o); err == nil && r.Files > 0 {
				l.Errorf("a restore into %s: %+v", into, r)
			}
		}
		// These may succeed or fail, but the snapshot must remain one.
		_, _ = l.c.Quotas().Set(l.ctx, "/s", ark.Limits{Bytes: new(int64(0)), Files: new(int64(0))})
		_ = l.c.Caches().Set(l.ctx, ark.Cache{Path: "/s"}, false)
		_ = l.c.Trash().SetKept(l.ctx, "/s", false)
		l.shows("/s", want)
		l.must(l.c.Snapshots().Delete(l.ctx, "/s"))
		l.restore(l.c, under("/live"))
	})
}
