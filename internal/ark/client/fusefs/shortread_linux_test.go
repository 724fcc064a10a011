package fusefs

import (
	"log/slog"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs/vfstest"
)

// The kernel would ignore the length in the reply, and pass the rest of the page to the program as zeros.
func TestNoChangeOvertakesAShortRead(t *testing.T) {
	const reader, writer = 7, 8
	virtualtime.Test(t, func(t *testing.T) {
		fs := inMemory(t, vfstest.NewMem(1), slog.New(slog.DiscardHandler))
		file := created(t, fs, inRoot, "log", syscall.O_RDWR)
		id, page := namespace.Inode(file.NodeId), os.Getpagesize()
		from := func(thread, opcode uint32) fuse.InHeader {
			header := file.InHeader
			header.Pid, header.Opcode = thread, opcode
			return header
		}
		offset := uint64(page)
		read := func(want fuse.Status, when string) {
			t.Helper()
			fs.m.inodes.with(id, func(i *inode) { i.shown.length = 100_000 }) // before another host's truncation
			in := &fuse.ReadIn{InHeader: from(reader, opRead), Fh: file.Fh, Offset: offset, Size: uint32(page)}
			if _, status := fs.Read(nil, in, make([]byte, page)); status != want {
				t.Errorf("a read %s: %v, want %v", when, status, want)
			}
		}
		write := func(thread uint32) (took time.Duration) {
			t.Helper()
			began := time.Now()
			_, status := fs.Write(nil, &fuse.WriteIn{InHeader: from(thread, opWrite), Fh: file.Fh}, []byte("x"))
			succeeds(t, status)
			return time.Since(began)
		}

		fs.m.beginChange(id, anyThread)
		read(fuse.EINTR, "during an invalidation")
		fs.m.endChange(id, anyThread)
		read(fuse.EINTR, "that the end of an invalidation may have overtaken")
		read(fuse.OK, "after a refusal")

		if took := write(reader); took >= shortReadGrace {
			t.Errorf("the reader's own write waited %v", took)
		}
		read(fuse.OK, "after the reader's own write")
		if took := write(writer); took < shortReadGrace {
			t.Errorf("another thread's write waited only %v for the reader", took)
		}
		read(fuse.EINTR, "that another thread's write may have overtaken")
		read(fuse.OK, "after a refusal")

		offset = 0 // the kernel would not repeat these reads
		write(writer)
		read(fuse.OK, "of the page that another thread has written once")
		write(writer)
		var writing sync.WaitGroup
		writing.Go(func() {
			time.Sleep(truncateGrace / 2)
			write(writer)
		})
		read(fuse.EINTR, "of the page that another thread keeps writing")
		writing.Wait()
	})
}

// A follower such as tail -f reads the last page while the file grows.
func TestLocalWriteIsNoTruncation(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		fs := inMemory(t, vfstest.NewMem(1), slog.New(slog.DiscardHandler))
		file := created(t, fs, inRoot, "log", syscall.O_RDWR)
		id, h := namespace.Inode(file.NodeId), fs.m.open.get(file.Fh)
		read := &fuse.ReadIn{InHeader: file.InHeader, Fh: file.Fh, Size: uint32(os.Getpagesize())}
		write := &fuse.WriteIn{InHeader: file.InHeader, Fh: file.Fh}
		write.Opcode = opWrite
		began := time.Now()
		for write.Offset = range 3 {
			start := fs.m.beginRead(id)
			_, status := fs.Write(nil, write, []byte("x"))
			succeeds(t, status)
			succeeds(t, fs.m.acceptRead(t.Context(), h, read, start, int(write.Offset)))
		}
		if took := time.Since(began); took >= truncateGrace {
			t.Errorf("the writer was held up for %v", took)
		}
	})
}

// A synced write invalidates the attributes. It must not wait for the reader, which waits for its end.
func TestInvalidationWithinAWriteDoesNotWait(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		fs := inMemory(t, vfstest.NewMem(1), slog.New(slog.DiscardHandler))
		file := created(t, fs, inRoot, "log", syscall.O_RDWR)
		id := namespace.Inode(file.NodeId)
		fs.m.noteExtension(id, 100_000)
		fs.m.beginChange(id, 8)
		in := &fuse.ReadIn{InHeader: file.InHeader, Fh: file.Fh, Size: uint32(os.Getpagesize())}
		_, status := fs.Read(nil, in, make([]byte, in.Size))
		began := time.Now()
		fs.m.invalidateNow(id, -1, 0)
		if took := time.Since(began); status != fuse.EINTR || took > 0 {
			t.Errorf("the read got %v, and the invalidation waited %v", status, took)
		}
	})
}
