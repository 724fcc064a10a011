package access_test

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/virtualtime"
)

const (
	alice, bob    = 1001, 1002
	staff, guests = 2001, 2002 // both users are in staff, and neither is in guests
)

// world is a cluster in memory, with a client for root and two users.
type world struct {
	*testing.T
	ctx              context.Context
	root, alice, bob *ark.Client
}

func inWorld(t *testing.T, test func(*world)) {
	virtualtime.Test(t, func(t *testing.T) {
		w, network := &world{T: t, ctx: t.Context()}, &socktest.SlowNetwork{}
		servers := arktest.Start(t, arktest.Options{Network: network})
		dial := func(uid uint32) *ark.Client {
			ctx := access.Claim(w.ctx, unixmode.User{UID: uid, GID: uid, Groups: []uint32{staff}})
			c, err := ark.Dial(ctx, ark.Config{Servers: servers.Addrs(), Dial: network.Dial})
			w.want(nil, err)
			t.Cleanup(func() { c.Close() })
			return c
		}
		w.root, w.alice, w.bob = dial(0), dial(alice), dial(bob)
		test(w)
	})
}

func (w *world) want(want error, errs ...error) {
	w.Helper()
	for i, err := range errs {
		if !errors.Is(err, want) {
			w.Errorf("call %d: %v, want %v", i, err, want)
		}
	}
}

// make creates a file, or a directory if the name ends with a slash.
func (w *world) make(name string, mode, uid, gid uint32) {
	w.Helper()
	a := ark.Attributes{Mode: new(unixmode.FromBits(mode)), UID: &uid, GID: &gid}
	if strings.HasSuffix(name, "/") {
		w.want(nil, w.root.Mknod(w.ctx, name, ark.Node{Type: fs.ModeDir, Attributes: a}))
		return
	}
	w.want(nil, errOf(w.root.PutWith(w.ctx, name, strings.NewReader(name), a)))
}

func (w *world) hasMode(name string, want uint32) {
	w.Helper()
	if info, err := w.root.Lstat(w.ctx, name); err != nil || unixmode.Bits(info.Mode()) != want {
		w.Errorf("%s: %v, %v; want mode %o", name, info, err, want)
	}
}

func errOf[T any](_ T, err error) error { return err }

func TestRootIsSharedAndSticky(t *testing.T) {
	inWorld(t, func(w *world) {
		w.want(nil, w.alice.MkdirAll(w.ctx, "/a/b", 0o777), w.bob.WriteFile(w.ctx, "/f", nil))
		w.want(syscall.EPERM, w.bob.RemoveAll(w.ctx, "/a"), w.bob.Rename(w.ctx, "/a", "/c"),
			w.bob.Rename(w.ctx, "/f", "/a"), w.bob.Setxattr(w.ctx, "/", "user.a", nil, 0))
		w.make("/old/", 0o755, 0, 0)
		w.want(nil, w.root.Chmod(w.ctx, "/", 0o755))
		for name, step := range map[string]string{"/new": "ark chmod 1777 /", "/old/new": "ark chown -R"} {
			if err := w.bob.Mkdir(w.ctx, name, 0o777); err == nil || !strings.Contains(err.Error(), step) {
				w.Errorf("%s: %v does not name the step %q", name, err, step)
			}
		}
	})
}

func TestRemoveAllIsRefusedWhole(t *testing.T) {
	inWorld(t, func(w *world) {
		w.make("/t/", 0o755, alice, staff)
		w.make("/t/a", 0o644, alice, staff)
		w.make("/t/empty/", 0o700, bob, staff)
		w.make("/t/sub/", 0o755, alice, staff)
		w.make("/t/sub/bobs/", 0o777, bob, staff)
		w.make("/t/sub/bobs/f", 0o600, bob, staff)
		for mode, want := range map[uint32]error{0o755: syscall.EACCES, 0o733: syscall.EACCES, 0o1777: syscall.EPERM} {
			w.want(nil, w.bob.Chmod(w.ctx, "/t/sub/bobs", unixmode.FromBits(mode)))
			w.want(want, w.alice.RemoveAll(w.ctx, "/t"))
			w.hasMode("/t/a", 0o644)
		}
		w.want(nil, w.bob.Chmod(w.ctx, "/t/sub/bobs", 0o770))
		w.want(syscall.EACCES, w.alice.Rename(w.ctx, "/t/empty", "/t/sub/empty"))
		w.want(nil, w.alice.Rename(w.ctx, "/t/empty", "/t/renamed"), w.alice.RemoveAll(w.ctx, "/t"))
		w.want(fs.ErrNotExist, errOf(w.root.Stat(w.ctx, "/t")))
	})
}

func TestOwnersAndPrivileges(t *testing.T) {
	inWorld(t, func(w *world) {
		w.make("/f", 0o6777, alice, guests)
		w.want(syscall.EPERM, w.alice.Chown(w.ctx, "/f", bob, guests), w.bob.Chown(w.ctx, "/f", alice, staff),
			w.bob.Link(w.ctx, "/f", "/kept"), w.bob.Mknod(w.ctx, "/disk", ark.Node{Type: fs.ModeDevice}),
			errOf(w.bob.PutWith(w.ctx, "/gift", strings.NewReader(""), ark.Attributes{UID: new(uint32(alice))})),
			errOf(w.bob.PutWith(w.ctx, "/gift", strings.NewReader(""), ark.Attributes{GID: new(uint32(guests))})))
		w.want(nil, w.alice.Chmod(w.ctx, "/f", unixmode.FromBits(0o6777)))
		w.hasMode("/f", 0o4777)
		w.want(nil, w.alice.Chown(w.ctx, "/f", alice, staff))
		w.hasMode("/f", 0o777)
		w.want(syscall.EPERM, w.alice.Chown(w.ctx, "/f", alice, guests))
		w.want(nil, w.bob.Link(w.ctx, "/f", "/kept"))

		w.make("/truncated", 0o6777, alice, staff)
		w.make("/edited", 0o6777, alice, staff)
		f, err := w.bob.Edit(w.ctx, "/edited")
		w.want(nil, err, f.Close(), w.bob.Truncate(w.ctx, "/truncated", 0))
		w.hasMode("/truncated", 0o777)
		w.hasMode("/edited", 0o777)
	})
}

func TestXattrsAndLocks(t *testing.T) {
	inWorld(t, func(w *world) {
		w.make("/f", 0o644, alice, staff)
		for _, name := range []string{"trusted.a", "security.a"} {
			w.want(nil, w.root.Setxattr(w.ctx, "/f", name, nil, 0))
			w.want(syscall.EPERM, w.alice.Setxattr(w.ctx, "/f", name, nil, 0), w.alice.Removexattr(w.ctx, "/f", name))
		}
		w.want(ark.ErrNoAttribute, errOf(w.alice.Getxattr(w.ctx, "/f", "trusted.a")))
		if names, err := w.alice.Listxattr(w.ctx, "/f"); err != nil || strings.Join(names, " ") != "security.a" {
			w.Error(names, err)
		}
		f, err := w.bob.Open(w.ctx, "/f")
		w.want(nil, err, f.TryLock(w.ctx, ark.Lock{Shared: true}), f.TryLock(w.ctx, ark.Lock{Flock: true}))
		w.want(syscall.EACCES, f.TryLock(w.ctx, ark.Lock{}))
		w.want(nil, f.Close())
	})
}

type readFunc func([]byte) (int, error)

func (f readFunc) Read(p []byte) (int, error) { return f(p) }

func TestPutReplacesOnlyWhatMayBeWritten(t *testing.T) {
	inWorld(t, func(w *world) {
		w.make("/d/", 0o777, 0, 0)
		w.make("/d/f", 0o444, alice, staff)
		private := ark.Attributes{Mode: new(fs.FileMode(0o400))}
		w.want(syscall.EACCES, w.alice.WriteFile(w.ctx, "/d/f", nil),
			errOf(w.bob.PutWith(w.ctx, "/d/f", strings.NewReader(""), private)))
		w.want(nil, errOf(w.alice.PutWith(w.ctx, "/d/f", strings.NewReader(""), private)))
		w.want(syscall.EACCES, errOf(w.bob.Put(w.ctx, "/d/late", readFunc(func([]byte) (int, error) {
			w.make("/d/late", 0o600, alice, staff)
			time.Sleep(2 * time.Second)
			return 0, io.EOF
		}))))
	})
}

func (w *world) sees(c *ark.Client, top string, want ...string) {
	w.Helper()
	var got []string
	w.want(nil, errOf(c.Trash().Walk(w.ctx, ark.TrashFilter{Path: top}, func(e ark.TrashEntry) error {
		got = append(got, e.Path)
		return nil
	})))
	if strings.Join(got, " ") != strings.Join(want, " ") {
		w.Errorf("the trash shows %q, want %q", got, want)
	}
}

func TestRemovedDirectoryStillHidesItsEntries(t *testing.T) {
	inWorld(t, func(w *world) {
		w.make("/p/", 0o700, alice, staff)
		w.make("/p/open/", 0o777, alice, staff)
		w.make("/p/open/bobs", 0o666, bob, staff)
		for _, name := range []string{"/p/open/bobs", "/p/open", "/p"} {
			w.want(nil, w.alice.Remove(w.ctx, name))
			w.sees(w.bob, "/p/open")
		}
		w.want(nil, w.bob.Mkdir(w.ctx, "/p", 0o700))
		w.sees(w.bob, "/p")
		w.sees(w.alice, "/p", "/p/open/bobs", "/p/open", "/p")
	})
}

func TestTrashKeepsWhatTheCallerCouldNotRemove(t *testing.T) {
	inWorld(t, func(w *world) {
		w.make("/a", 0o644, alice, staff)
		w.make("/t/", 0o755, alice, staff)
		w.make("/t/bobs/", 0o700, bob, staff)
		w.make("/t/bobs/f", 0o644, bob, staff)
		w.want(nil, w.alice.Remove(w.ctx, "/a"), w.root.RemoveAll(w.ctx, "/t"))
		_, _, err := w.alice.Trash().Empty(w.ctx, ark.TrashFilter{})
		w.want(syscall.EPERM, err)
		w.sees(w.alice, "/", "/a", "/t")
		w.want(nil, w.alice.MkdirAll(w.ctx, "/own/tree", 0o755), w.alice.RemoveAll(w.ctx, "/own"))
		_, _, err = w.alice.Trash().Empty(w.ctx, ark.TrashFilter{Path: "/own"})
		w.want(nil, err)
		w.sees(w.alice, "/own")
		exposing := ark.RestoreOptions{TrashFilter: ark.TrashFilter{Path: "/t/bobs/f"}, Into: "/exposed"}
		w.want(ark.ErrNotInTrash, errOf(w.alice.Trash().Restore(w.ctx, exposing)))
	})
}

func TestOwnRemovalIsNotRestoredIntoAClosedDirectory(t *testing.T) {
	inWorld(t, func(w *world) {
		w.make("/d/", 0o777, alice, staff)
		w.make("/d/f", 0o644, bob, staff)
		w.want(nil, w.bob.Remove(w.ctx, "/d/f"), w.alice.Chmod(w.ctx, "/d", 0o755))
		r, err := w.bob.Trash().Restore(w.ctx, ark.RestoreOptions{TrashFilter: ark.TrashFilter{Path: "/d"}})
		if err != nil || len(r.Conflicts) != 1 || r.Conflicts[0].Reason != "permission" {
			w.Errorf("%+v, %v", r, err)
		}
	})
}
