package fusefs

import (
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs/vfstest"
)

var inRoot = fuse.InHeader{NodeId: uint64(namespace.Root)}

func succeeds(t *testing.T, status fuse.Status) {
	t.Helper()
	if !status.Ok() {
		t.Fatal(status)
	}
}

// created creates a file, and returns a request to write it.
func created(t *testing.T, fs *FS, dir fuse.InHeader, name string, flags uint32) *fuse.WriteIn {
	t.Helper()
	var out fuse.CreateOut
	succeeds(t, fs.Create(nil, &fuse.CreateIn{InHeader: dir, Flags: flags, Mode: 0o644}, name, &out))
	return &fuse.WriteIn{InHeader: fuse.InHeader{NodeId: out.NodeId}, Fh: out.Fh, Flags: flags}
}

func TestFailedWriteBackLogsThePath(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var log strings.Builder
		disk := vfstest.NewMem(1)
		disk.SetCapacity(1 << 30)
		fs := inMemory(t, disk, slog.New(slog.NewTextHandler(&log, nil)))
		var dir fuse.EntryOut
		succeeds(t, fs.Mkdir(nil, &fuse.MkdirIn{InHeader: inRoot, Mode: 0o755}, "old", &dir))
		first := created(t, fs, inRoot, "a", syscall.O_WRONLY)
		second := created(t, fs, fuse.InHeader{NodeId: dir.NodeId}, "b", syscall.O_WRONLY)
		succeeds(t, fs.Rename(nil, &fuse.RenameIn{InHeader: inRoot, Newdir: dir.NodeId, Flags: unix.RENAME_EXCHANGE}, "a", "b"))
		succeeds(t, fs.Rename(nil, &fuse.RenameIn{InHeader: inRoot, Newdir: inRoot.NodeId}, "old", "new"))
		disk.SetCapacity(1 << 27)   // less than the reserve
		time.Sleep(3 * time.Second) // the server notices
		for path, w := range map[string]*fuse.WriteIn{"/new/b": first, "/a": second} {
			log.Reset()
			fs.Write(nil, w, []byte("lost"))
			status := fs.Fsync(nil, &fuse.FsyncIn{InHeader: w.InHeader, Fh: w.Fh})
			if status != fuse.Status(syscall.ENOSPC) || !strings.Contains(log.String(), " path="+path+" ") {
				t.Errorf("%s: %v, and the log has %q", path, status, log.String())
			}
		}
	})
}

func TestPathsThatAreNotKnown(t *testing.T) {
	var k inodeCache
	k.all.Limit = 100
	k.with(10, func(i *inode) { i.dir, i.name = 11, "orphan" })
	k.with(20, func(i *inode) { i.dir, i.name = 20, "x" })
	for id, want := range map[namespace.Inode]string{
		namespace.Root: "/", 9: "", 10: ".../orphan", 20: "..." + strings.Repeat("/x", maxLoggedDepth),
	} {
		if got := k.path(id); got != want {
			t.Errorf("inode %d: %q, want %q", id, got, want)
		}
	}
}

// TestSynchronousWrites has the writes after which the kernel sends no fsync: asynchronous ones with O_DIRECT, and those
// of a descriptor whose O_APPEND was cleared.
func TestSynchronousWrites(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		fs := inMemory(t, vfstest.NewMem(1), nil)
		for name, tt := range map[string]struct {
			flags  uint32
			stored int64
		}{
			"direct":    {syscall.O_DIRECT | syscall.O_DSYNC, 4},
			"appending": {syscall.O_APPEND | syscall.O_SYNC, 4},
			"buffered":  {syscall.O_DIRECT, 0},
		} {
			w := created(t, fs, inRoot, name, syscall.O_WRONLY|tt.flags)
			w.Flags &^= syscall.O_APPEND
			_, status := fs.Write(nil, w, []byte("data"))
			succeeds(t, status)
			if a, err := fs.m.client.Stat(t.Context(), node(&w.InHeader)); err != nil || a.Length != tt.stored {
				t.Errorf("%s: the servers have %d bytes, want %d: %v", name, a.Length, tt.stored, err)
			}
		}
	})
}

func TestFallocateNeedsFreeSpace(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		disk := vfstest.NewMem(1)
		disk.SetCapacity(64 << 30)
		fs := inMemory(t, disk, nil)
		w := created(t, fs, inRoot, "file", syscall.O_WRONLY)
		allocate := func(length uint64) fuse.Status {
			return fs.Fallocate(nil, &fuse.FallocateIn{InHeader: w.InHeader, Fh: w.Fh, Length: length})
		}
		succeeds(t, allocate(1<<20))
		const tooMuch = 50 << 40
		if status := allocate(tooMuch); status != fuse.Status(syscall.ENOSPC) {
			t.Errorf("beyond the free space: %v", status)
		}
		quota := &wire.QuotaChange{Bytes: new(int64(2 << 20))}
		cmd := &wire.Command{Op: wire.OpSetQuota, Path: "/", Quota: quota}
		if _, err := fs.m.client.Do(t.Context(), cmd); err != nil {
			t.Fatal(err)
		}
		for _, length := range []uint64{4 << 20, tooMuch} {
			if status := allocate(length); status != fuse.Status(syscall.EDQUOT) {
				t.Errorf("%d bytes, beyond the quota: %v", length, status)
			}
		}
	})
}
