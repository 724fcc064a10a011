package ark_test

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"reflect"
	"syscall"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/server"
)

// betweenRemovals is a pause after which a removal is not taken for the rest of the previous one. It is no longer than
// that, because an idle cluster costs CPU time in virtual time too.
const betweenRemovals = 6 * time.Minute

// withTrash runs a test with one server, whose trash has the default setting.
func withTrash(t *testing.T, test func(*memoryCluster, *ark.Client)) {
	inMemoryWith(t, 1, func(c *server.Config) { c.Env.Trash = 0 }, func(_ *testing.T, m *memoryCluster) { test(m, m.patientClient()) })
}

func (m *memoryCluster) patientClient() *ark.Client { return m.clientOf(unixmode.User{}) }

func (m *memoryCluster) clientOf(user unixmode.User) *ark.Client {
	c, err := ark.Dial(access.Claim(m.ctx, user), ark.Config{Servers: m.Addrs(), Dial: m.connect})
	m.must(err)
	m.Cleanup(func() { c.Close() })
	return c
}

// plant writes files that contain their names.
func (m *memoryCluster) plant(c *ark.Client, names ...string) {
	m.Helper()
	for _, name := range names {
		m.must(c.MkdirAll(m.ctx, name+"/..", 0o755))
		m.must(c.WriteFile(m.ctx, name, []byte(name)))
	}
}

func (m *memoryCluster) restore(c *ark.Client, o ark.RestoreOptions, conflicts ...ark.Conflict) *ark.RestoreReport {
	m.Helper()
	r, err := c.Trash().Restore(m.ctx, o)
	if m.must(err); !reflect.DeepEqual(r.Conflicts, append([]ark.Conflict{}, conflicts...)) {
		m.Fatalf("conflicts %v, want %v", r.Conflicts, conflicts)
	}
	return r
}

func under(path string) ark.RestoreOptions {
	return ark.RestoreOptions{TrashFilter: ark.TrashFilter{Path: path}}
}

func TestRestoreChoosesARemoval(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		m.plant(c, "/d/junk", "/d/a", "/d/sub/b")
		m.must(c.Remove(m.ctx, "/d/junk"))
		time.Sleep(betweenRemovals)
		m.must(c.Remove(m.ctx, "/d/sub/b"))
		m.must(c.RemoveAll(m.ctx, "/d"))
		time.Sleep(3 * keepRemoved)
		if r := m.restore(c, under("/d")); r.Files != 4 || len(r.Others) != 1 || r.Others[0].Path != "/d/junk" || int(r.Others[0].Process.PID) != os.Getpid() {
			t.Errorf("%+v", r)
		}
		m.has(c, "/d/sub/b", []byte("/d/sub/b"))
		_, err := c.Stat(m.ctx, "/d/junk")
		m.fails(err, fs.ErrNotExist)
		_, err = c.Trash().Restore(m.ctx, under("/d/a"))
		m.fails(err, ark.ErrNotInTrash)
	})
}

func TestConflictsAreRestoredFromTheSameRemoval(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		for _, version := range []string{"first", "second"} {
			m.plant(c, "/d/f")
			m.must(c.WriteFile(m.ctx, "/d/"+version, nil))
			m.must(m.patientClient().RemoveAll(m.ctx, "/d"))
		}
		m.plant(c, "/d/second")
		o := under("/d")
		r := m.restore(c, o, ark.Conflict{Path: "/d/second", Reason: "exists"})
		o.Into = "/old"
		if _, err := c.Trash().Restore(m.ctx, o); !errors.As(err, new(*ark.AmbiguousError)) {
			t.Fatalf("without a removal: %v", err)
		}
		o.Removal = r.Removal
		m.restore(c, o)
		if names, err := fs.Glob(c.FS("/old"), "*"); err != nil || !reflect.DeepEqual(names, []string{"second"}) {
			t.Error(names, err)
		}
	})
}

func TestRestoreObeysModes(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		const user, other = 54321, 54322
		m.plant(c, "/theirs/f")
		m.must(c.MkdirAll(m.ctx, "/private/open", 0o755))
		m.must(c.Mkdir(m.ctx, "/mine", 0o755))
		m.must(c.Chmod(m.ctx, "/private/open", 0o777))
		m.must(c.Chmod(m.ctx, "/private", 0o700))
		m.must(c.Chmod(m.ctx, "/", 0o755))
		for name, uid := range map[string]uint32{"/": other, "/theirs": other, "/private": other, "/theirs/f": user, "/mine": user} {
			m.must(c.Chown(m.ctx, name, uid, other))
		}
		m.must(c.Remove(m.ctx, "/theirs/f"))
		for _, into := range []string{"/theirs/f", "/private/open/f", "/missing/f", "/mine/missing/f"} {
			o, want := under("/theirs/f"), []ark.Conflict{{Path: into, Reason: "permission"}}
			if o.Into = into; into == "/mine/missing/f" {
				want = []ark.Conflict{}
			}
			if r, err := m.clientOf(unixmode.User{UID: user}).Trash().Restore(m.ctx, o); err != nil || !reflect.DeepEqual(r.Conflicts, want) {
				t.Errorf("into %s: %+v, %v", into, r, err)
			}
		}
		m.has(c, "/mine/missing/f", []byte("/theirs/f"))
	})
}

func TestRestoreAPartOfATree(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		m.must(c.MkdirAll(m.ctx, "/d/sub", 0o750))
		m.plant(c, "/d/sub/wanted", "/d/sub/other", "/d/third")
		m.must(c.RemoveAll(m.ctx, "/d"))
		m.restore(c, under("/d/sub/wanted"))
		list, err := fs.Glob(c.FS("/d"), "*/*")
		if info, _ := c.Stat(m.ctx, "/d"); err != nil || len(list) != 1 || info.Mode().Perm() != 0o750 {
			t.Fatal(list, info, err)
		}
		m.restore(c, under("/d"))
		m.has(c, "/d/third", []byte("/d/third"))
	})
}

func TestRestoreReplacesNothingAndFollowsNoLink(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		m.plant(c, "/d/f", "/d/sub/g", "/new", "/elsewhere/h")
		m.must(c.Rename(m.ctx, "/new", "/d/f"))
		m.must(c.Remove(m.ctx, "/d/sub/g"))
		m.must(c.Rename(m.ctx, "/d/sub", "/moved"))
		m.must(c.Symlink(m.ctx, "/elsewhere", "/d/sub"))
		m.restore(c, under("/d"), ark.Conflict{Path: "/d/f", Reason: "exists"}, ark.Conflict{Path: "/d/sub/g", Reason: "not_a_directory"})
		o := under("/d")
		o.Into = "/old"
		m.restore(c, o)
		m.has(c, "/d/f", []byte("/new"))
		m.has(c, "/old/f", []byte("/d/f"))
		m.has(c, "/old/sub/g", []byte("/d/sub/g"))
	})
}

func (m *memoryCluster) trashFiles(c *ark.Client) int64 {
	s, err := c.Status(m.ctx)
	m.must(err)
	return s.TrashFiles
}

func TestTrashExpiresAndIsEmptied(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		keep := func(d time.Duration) {
			_, err := c.Admin().Configure(m.ctx, ark.Change{Trash: &d})
			m.must(err)
		}
		m.plant(c, "/a", "/d/b", "/d/c", "/e")
		m.must(c.Remove(m.ctx, "/a"))
		time.Sleep(20 * time.Second)
		m.must(c.RemoveAll(m.ctx, "/d"))
		keep(30 * time.Second)
		if time.Sleep(12 * time.Second); m.trashFiles(c) != 3 {
			t.Fatalf("%d files, want the tree", m.trashFiles(c))
		}
		keep(0)
		m.must(c.Remove(m.ctx, "/e"))
		time.Sleep(30 * time.Second)
		if n, _, err := c.Trash().Empty(m.ctx, ark.TrashFilter{Path: "/d/b"}); n != 1 || err != nil || m.trashFiles(c) != 2 {
			t.Fatalf("deleted %d, %v; %d are left", n, err, m.trashFiles(c))
		}
	})
}

func TestQuotas(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		m.plant(c, "/q/first", "/big/a/b")
		m.must(c.WriteFile(m.ctx, "/big/a/c", make([]byte, 5*smallChunk)))
		q, err := c.Quotas().Set(m.ctx, "/q", ark.Limits{Bytes: new(int64(4 * smallChunk)), Files: new(int64(4))})
		if m.must(err); q != (ark.Quota{Path: "/q", MaxBytes: 4 * smallChunk, MaxFiles: 4, Bytes: 8, Files: 1}) {
			t.Fatalf("%+v", q)
		}
		m.fails(c.Rename(m.ctx, "/big", "/q/big"), syscall.EDQUOT)
		m.fails(c.Link(m.ctx, "/big/a/c", "/q/c"), ark.ErrQuota)
		m.fails(c.WriteFile(m.ctx, "/q/c", make([]byte, 4*smallChunk)), ark.ErrQuota)

		f := m.open(c, "/q/stream", os.O_WRONLY|os.O_CREATE)
		n, err := f.ReadFrom(bytes.NewReader(make([]byte, 5*smallChunk)))
		m.fails(err, ark.ErrQuota)
		m.fails(f.Truncate(4*smallChunk), ark.ErrQuota)
		_, err = f.WriteAt([]byte("x"), 4*smallChunk)
		m.fails(err, ark.ErrQuota)
		m.must(f.Close())
		m.has(c, "/q/stream", make([]byte, n))

		m.must(c.Remove(m.ctx, "/q/stream")) // the trash counts toward no quota
		m.must(c.WriteFile(m.ctx, "/q/c", make([]byte, 3*smallChunk)))
		m.restore(c, under("/q"), ark.Conflict{Path: "/q/stream", Reason: "quota"})
		m.must(c.Remove(m.ctx, "/big/a/c"))
		m.fails(c.Rename(m.ctx, "/big", "/q/big"), ark.ErrQuota)
		m.must(c.Rename(m.ctx, "/big/a", "/q/a"))
		m.fails(c.Mkdir(m.ctx, "/q/fifth", 0o755), ark.ErrQuota)
		m.must(c.WriteFile(m.ctx, "/q/c", nil))

		m.must(c.Rename(m.ctx, "/q", "/big/renamed"))
		if all, err := c.Quotas().Of(m.ctx, "/big/renamed/a"); err != nil || len(all) != 1 || all[0].Path != "/big/renamed" || all[0].Bytes != 16 {
			t.Errorf("%+v, %v", all, err)
		}
	})
}

func TestEvictedClientStaysOut(t *testing.T) {
	withTrash(t, func(m *memoryCluster, admin *ark.Client) {
		c := m.patientClient()
		f := m.open(c, "/f", os.O_RDWR|os.O_CREATE)
		m.must(f.Lock(m.ctx, ark.Lock{}))
		_, err := f.WriteAt([]byte("data"), 0)
		m.must(err)
		time.Sleep(6 * time.Second)
		all, err := admin.Sessions().All(m.ctx)
		if m.must(err); len(all) != 1 || all[0].Locks != 1 || all[0].Writing != 1 || all[0].WrittenBytes != 4 {
			t.Fatalf("%+v", all)
		}
		m.must(admin.Sessions().Evict(m.ctx, all[0].ID))
		m.must(m.open(admin, "/f", os.O_RDWR).TryLock(m.ctx, ark.Lock{}))
		_, err = f.WriteAt([]byte("late"), 0)
		m.fails(err, ark.ErrEvicted)
		m.fails(c.Mkdir(m.ctx, "/d", 0o755), ark.ErrEvicted)
		m.has(admin, "/f", []byte("data"))
		m.fails(admin.Sessions().Evict(m.ctx, all[0].ID), fs.ErrNotExist)
	})
}

func TestRestoreCountsOnlyWhatItSelectsAsWithheld(t *testing.T) {
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		m.must(c.Mkdir(m.ctx, "/tmp", 0o755))
		m.must(c.Chmod(m.ctx, "/tmp", fs.ModeSticky|0o777))
		user, other := m.clientOf(unixmode.User{UID: 54321}), m.clientOf(unixmode.User{UID: 54322})
		for _, byID := range []bool{true, false} {
			m.must(errors.Join(user.WriteFile(m.ctx, "/tmp/mine", nil), other.WriteFile(m.ctx, "/tmp/theirs", nil)))
			m.must(errors.Join(user.Remove(m.ctx, "/tmp/mine"), other.Remove(m.ctx, "/tmp/theirs")))
			lines, _, err := user.Trash().Removals(m.ctx, ark.TrashFilter{})
			m.must(err)
			o := under("/tmp")
			if byID {
				o.Removal = lines[len(lines)-1].ID
			}
			if r := m.restore(user, o); r.Files != 1 || (r.Withheld == 0) != byID {
				t.Errorf("with the removal %q: %+v", o.Removal, r)
			}
			time.Sleep(betweenRemovals)
			m.must(user.Remove(m.ctx, "/tmp/mine"))
			time.Sleep(betweenRemovals)
		}
	})
}
