package fusefs

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/sock/socktest"
	"gopherwood/internal/vfs"
	"gopherwood/internal/virtualtime"
)

// inMemory returns a file system that is not mounted, of a server on a disk and a network in memory.
func inMemory(t *testing.T, disk *vfs.Mem, log *slog.Logger) *FS {
	network := &socktest.SlowNetwork{}
	servers := arktest.Start(t, arktest.Options{Network: network, Config: func(cfg *server.Config) {
		cfg.Env.FS = func(string) vfs.FS { return disk }
	}})
	c, err := client.Dial(t.Context(), client.Config{Servers: servers.Addrs(), Dial: network.Dial})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	fs, err := New(c, Config{CacheTimeout: DefaultCacheTimeout, Logger: log})
	if err == nil {
		err = fs.Connect(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	return fs
}

// TestListing has a directory of just one full page, and then of a little more.
func TestListing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		fs, root := inMemory(t, vfs.NewMem(1), nil), fuse.InHeader{NodeId: uint64(namespace.Root)}
		want := []string{".", ".."}
		add := func(n int) {
			var all sync.WaitGroup
			for range n {
				name := fmt.Sprintf("%05d", len(want))
				want = append(want, name)
				all.Go(func() {
					if status := fs.Mknod(nil, &fuse.MknodIn{InHeader: root, Mode: syscall.S_IFIFO}, name, &fuse.EntryOut{}); !status.Ok() {
						t.Error(status)
					}
				})
			}
			all.Wait()
		}
		var dir fuse.OpenOut
		// lists reads from an offset to the end, as the kernel does with a buffer for 100 entries. Every third
		// request asks for attributes.
		lists := func(offset uint64, want []string) {
			t.Helper()
			var got []string
			for from, before := offset, -1; len(got) > before && len(got) <= len(want); {
				before = len(got)
				status := fs.list(nil, &fuse.ReadIn{InHeader: root, Fh: dir.Fh, Offset: from}, len(got)%300 == 100, func(e fuse.DirEntry, _ *namespace.Attr, _ time.Time) bool {
					if len(got)-before == 100 {
						return false
					}
					got, from = append(got, e.Name), e.Off
					return true
				})
				if !status.Ok() {
					t.Fatal(status)
				}
			}
			if !slices.Equal(got, want) {
				t.Fatalf("from offset %d: %d names differ from the expected %d", offset, len(got), len(want))
			}
		}
		fs.OpenDir(nil, &fuse.OpenIn{InHeader: root}, &dir)
		lists(0, want)
		add(listNames)
		lists(0, want) // rewinddir sees new names
		add(5)
		lists(0, want)
		for _, offset := range []uint64{1, listNames + dots, listNames + dots - 1, dots, uint64(len(want))} { // seekdir
			lists(offset, want[offset:])
		}
		lists(1<<40, nil)

		if status := fs.Unlink(nil, &root, want[dots]); !status.Ok() { // as rm -r does while it lists
			t.Fatal(status)
		}
		lists(listNames+dots, want[listNames+dots:])

		fs.ReleaseDir(&fuse.ReleaseIn{Fh: dir.Fh})
		if status := fs.ReadDir(nil, &fuse.ReadIn{InHeader: root, Fh: dir.Fh}, nil); status != fuse.EBADF {
			t.Errorf("a closed directory: %v", status)
		}
		fs.OpenDir(nil, &fuse.OpenIn{InHeader: root}, &dir)
		lists(listNames+dots+1, want[listNames+dots+2:]) // an offset without a listing before it
	})
}

// TestListingAttributes: READDIR fetches no attributes, and READDIRPLUS adds them to the same page, even after changes.
func TestListingAttributes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		fs, root := inMemory(t, vfs.NewMem(1), nil), fuse.InHeader{NodeId: uint64(namespace.Root)}
		must := func(status fuse.Status) {
			t.Helper()
			if !status.Ok() {
				t.Fatal(status)
			}
		}
		inodes := map[string]uint64{}
		create := func(name string) uint64 {
			var out fuse.EntryOut
			must(fs.Mknod(nil, &fuse.MknodIn{InHeader: root, Mode: syscall.S_IFIFO}, name, &out))
			return out.NodeId
		}
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			inodes[name] = create(name)
		}
		var dir fuse.OpenOut
		must(fs.OpenDir(nil, &fuse.OpenIn{InHeader: root}, &dir))
		// lists expects names, each followed by "+" if it has attributes.
		lists := func(offset uint64, need detail, want string) {
			t.Helper()
			got := ""
			must(fs.list(nil, &fuse.ReadIn{InHeader: root, Fh: dir.Fh, Offset: offset}, need, func(e fuse.DirEntry, a *namespace.Attr, _ time.Time) bool {
				if e.Off > dots && (e.Ino != inodes[e.Name] || e.Mode != syscall.S_IFIFO) {
					t.Errorf("%+v, want a FIFO with inode %d", e, inodes[e.Name])
				}
				if got += e.Name; a != nil && uint64(a.ID) == e.Ino {
					got += "+"
				} else if a != nil {
					t.Errorf("%+v has the attributes of inode %d", e, a.ID)
				}
				return true
			}))
			if got != want {
				t.Errorf("from offset %d: %q, want %q", offset, got, want)
			}
		}
		lists(0, withAttrs, "...a+b+c+d+e+")
		lists(dots+1, namesOnly, "b+c+d+e+") // the page is also what an older server answers to NamesOnly

		must(fs.ReadDir(nil, &fuse.ReadIn{InHeader: root, Fh: dir.Fh}, fuse.NewDirEntryList(make([]byte, 4096), 0)))
		lists(dots, namesOnly, "abcde")
		for _, name := range []string{"a", "c", "d"} {
			must(fs.Unlink(nil, &root, name))
		}
		create("d")
		lists(dots+1, withAttrs, "b+cde+")
	})
}
