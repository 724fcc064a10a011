package fusefs

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/fusedev"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// inMemory returns a file system that is not mounted, of a server on a disk and a network in memory.
func inMemory(t *testing.T, disk *vfstest.Mem, log *slog.Logger) *FS {
	network := &socktest.SlowNetwork{}
	servers := arktest.Start(t, arktest.Options{Network: network, Config: func(cfg *server.Config) {
		cfg.Env.FS = func(string) vfs.FS { return disk }
	}})
	c, err := client.Dial(t.Context(), client.Config{Servers: servers.Addrs(), Dial: network.Dial})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	fs := New(c, Config{CacheTimeout: DefaultCacheTimeout, Logger: log})
	if err := fs.Connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	fs.m.kernel = fakeKernel(t, fs)
	return fs
}

// fakeKernel returns a connection that ends after its INIT, so notifications go nowhere.
func fakeKernel(t *testing.T, fs *FS) *fusedev.Conn {
	t.Helper()
	const opInit, major, minor = 26, 7, 38
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	kernel := os.NewFile(uintptr(fds[1]), "kernel")
	in := fuse.InitIn{InHeader: fuse.InHeader{Opcode: opInit, Unique: 1}, Major: major, Minor: minor}
	in.Length = uint32(binary.Size(in))
	if err := binary.Write(kernel, binary.NativeEndian, in); err != nil {
		t.Fatal(err)
	}
	conn, err := fusedev.Open(fds[0], fs, fs.MountOptions(), slog.New(slog.DiscardHandler))
	if err := errors.Join(err, kernel.Close()); err != nil {
		t.Fatal(err)
	}
	conn.Serve() // it closes its descriptor
	return conn
}

// TestListing has a directory of just one full page, and then of a little more.
func TestListing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		fs, root := inMemory(t, vfstest.NewMem(1), nil), fuse.InHeader{NodeId: uint64(namespace.Root)}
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
				for _, e := range readDir(t, fs, &fuse.ReadIn{InHeader: root, Fh: dir.Fh, Offset: from}) {
					got, from = append(got, e.Name), e.Off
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

// readDir returns the entries of one reply, which has room for 100 short names.
func readDir(t *testing.T, fs *FS, in *fuse.ReadIn) (all []fuse.DirEntry) {
	t.Helper()
	const headBytes, entryBytes = 24, 32 // of struct fuse_dirent, without and with a name of up to 8 bytes
	reply := make([]byte, 100*entryBytes)
	succeeds(t, fs.ReadDir(nil, in, fuse.NewDirEntryList(reply, in.Offset)))
	for b := range slices.Chunk(reply, entryBytes) {
		length := binary.NativeEndian.Uint32(b[16:])
		if length == 0 {
			break
		}
		all = append(all, fuse.DirEntry{
			Ino: binary.NativeEndian.Uint64(b), Off: binary.NativeEndian.Uint64(b[8:]),
			Mode: binary.NativeEndian.Uint32(b[20:]) << 12, Name: string(b[headBytes:][:length]),
		})
	}
	return all
}

// TestListingUnderALease: a listing has the same entries with a subtree lease, and then also fills the caches.
func TestListingUnderALease(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		fs := inMemory(t, vfstest.NewMem(1), nil)
		var want []fuse.DirEntry
		for i, name := range []string{"a", "b", "c"} {
			var out fuse.EntryOut
			succeeds(t, fs.Mknod(nil, &fuse.MknodIn{InHeader: inRoot, Mode: syscall.S_IFIFO}, name, &out))
			e := fuse.DirEntry{Mode: syscall.S_IFIFO, Name: name, Ino: out.NodeId, Off: uint64(dots + i + 1)}
			want = append(want, e)
		}
		var dir fuse.OpenOut
		succeeds(t, fs.OpenDir(nil, &fuse.OpenIn{InHeader: inRoot}, &dir))
		lists := func(want []fuse.DirEntry, wantCached bool) {
			t.Helper()
			if got := readDir(t, fs, &fuse.ReadIn{InHeader: inRoot, Fh: dir.Fh}); !slices.Equal(got[dots:], want) {
				t.Errorf("got %v, want %v", got[dots:], want)
			}
			for _, e := range want {
				a, _, cached := fs.m.cachedEntry(entryName{namespace.Root, e.Name})
				if cached != wantCached || cached && uint64(a.ID) != e.Ino {
					t.Errorf("%v is cached: %v, as inode %d", e, cached, a.ID)
				}
			}
		}
		lists(want, false)
		names := fs.m.client.Names()
		names.Cover(namespace.Root)
		poll.Until(t, "the lease is granted", func() bool { return names.Covers(namespace.Root) })
		lists(want, true)

		succeeds(t, fs.Unlink(nil, &inRoot, "c"))
		if status := fs.Lookup(nil, &inRoot, "c", &fuse.EntryOut{}); status != fuse.ENOENT {
			t.Errorf("a removed name: %v", status)
		}
		lists(want[:2], true)
	})
}
