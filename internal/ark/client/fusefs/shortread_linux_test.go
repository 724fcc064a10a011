package fusefs

import (
	"log/slog"
	"os"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/virtualtime"
)

// The kernel would ignore the length in the reply, and pass the rest of the page to the program as zeros.
func TestShortReadFailsDuringAnInvalidation(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		fs := inMemory(t, vfs.NewMem(1), slog.New(slog.DiscardHandler))
		file := created(t, fs, inRoot, "log", syscall.O_RDWR)
		id, page := namespace.Inode(file.NodeId), os.Getpagesize()
		read := func() fuse.Status {
			_, status := fs.Read(nil, &fuse.ReadIn{InHeader: file.InHeader, Fh: file.Fh, Size: uint32(page)}, make([]byte, page))
			return status
		}
		fs.m.noteExtension(id, 100_000) // the length before another host's truncation
		end := fs.m.beginInvalidation(id)
		if status := read(); status != fuse.EINTR {
			t.Errorf("during the invalidation: %v, want EINTR", status)
		}
		end()
		succeeds(t, read())
		if fs.m.inodes.get(id).resizing.isSettled() {
			t.Error("an invalidation may begin before the reader has applied the length")
		}
		defer fs.m.beginInvalidation(id)()
		succeeds(t, read()) // the kernel knows that length
	})
}
