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

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/sock/socktest"
	"gopherwood/internal/vfs"
	"gopherwood/internal/virtualtime"
)

// inMemory returns a file system that is not mounted, of a server on a disk and a network in memory.
func inMemory(t *testing.T, disk *vfs.Mem, log *slog.Logger) *FS {
	const addr = "127.0.0.1:7400"
	network := &socktest.SlowNetwork{}
	s, err := server.Start(t.Context(), server.Config{
		ID: 1, Dir: "/s", Masters: map[uint16]string{1: addr}, Logger: slog.New(slog.DiscardHandler),
		Env: server.Env{FS: func(string) vfs.FS { return disk }, Listen: network.Listen, Dial: network.Dial, ChainsPerDisk: 2},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	c, err := client.Dial(t.Context(), client.Config{Servers: []string{addr}, Dial: network.Dial})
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
		// lists reads from an offset to the end, as the kernel does with a buffer for 100 entries.
		lists := func(offset uint64, want []string) {
			t.Helper()
			var got []string
			for from, before := offset, -1; len(got) > before && len(got) <= len(want); {
				before = len(got)
				status := fs.list(nil, &fuse.ReadIn{InHeader: root, Fh: dir.Fh, Offset: from}, func(e fuse.DirEntry, _ *namespace.Attr, _ time.Time) bool {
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
