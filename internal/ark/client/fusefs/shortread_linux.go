package fusefs

import (
	"context"
	"os"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/metadata/namespace"
)

// The kernel fills the rest of a short read with zeros, and takes the file's new length from it. But it ignores that
// length, and keeps the zeros, if the attributes have changed since it sent the request, or if a program on this host
// is truncating the file. An invalidation changes them too. After another host has shortened a file, the mount avoids
// all that, or fails the read.

// resizing is what the mount knows about the changes of a file's length.
type resizing struct {
	shown         time.Time // when the kernel was last told of another length
	shortened     time.Time // when that was a shorter one, other than by a truncation on this host
	shortRead     time.Time // when a read last found a shorter one
	invalidations int       // of its pages, in progress
	truncates     int       // in progress on this host
	truncated     time.Time // when the last one ended
}

// noteLength records a length that the kernel is told, or finds by a short read.
func (i *inode) noteLength(length int64) {
	if length != i.shown.length {
		i.resizing.shown = time.Now()
	}
	if length < i.shown.length {
		i.resizing.shortened = i.resizing.shown
	}
	i.shown.length = length
}

// beginTruncate counts a truncation until end is called.
func (m *mount) beginTruncate(id namespace.Inode, length int64) (end func()) {
	m.inodes.pin(id)
	m.inodes.with(id, func(i *inode) { i.resizing.truncates++ })
	return func() {
		m.inodes.with(id, func(i *inode) {
			i.resizing.truncates--
			i.resizing.truncated, i.shown.length = time.Now(), min(i.shown.length, length)
		})
		m.inodes.unpin(id)
	}
}

// noteExtension records that the kernel raises its length to the end of a write or an allocation.
func (m *mount) noteExtension(id namespace.Inode, end int64) {
	m.inodes.with(id, func(i *inode) { i.shown.length = max(i.shown.length, end) })
}

// acceptRead returns OK if a read may be answered with n bytes, and waits until it may.
//
// Read-ahead does not block the program, whose next write would change the attributes. So it fails at a length that the
// kernel does not know, and the kernel then reads the pages that it needs one by one. Such a read fails only if an
// invalidation may have overtaken it. When the program repeats its call, the kernel fetches the length first.
func (m *mount) acceptRead(ctx context.Context, h *handle, in *fuse.ReadIn, n int) (status fuse.Status) {
	if n == int(in.Size) || in.ReadFlags&fuse.READ_LOCKOWNER != 0 { // only direct reads have an owner
		return fuse.OK
	}
	end, page := int64(in.Offset)+int64(n), os.Getpagesize()
	m.inodes.with(h.id, func(i *inode) {
		shortens := end < i.shown.length
		if shortens {
			i.resizing.shortRead = time.Now()
		}
		switch {
		case int(in.Size) > page && (shortens || int(in.Size)-n >= page):
			status = fuse.EAGAIN
		case shortens && i.resizing.invalidations > 0:
			status = fuse.EINTR
		default:
			i.noteLength(min(i.shown.length, end))
		}
	})
	if status.Ok() {
		m.awaitTruncation(ctx, h.id)
	}
	return status
}

// beginInvalidation counts an invalidation of a file's pages until end is called. It cannot end before the reads that
// it has overtaken are answered, because it needs their pages.
func (m *mount) beginInvalidation(id namespace.Inode) (end func()) {
	m.inodes.pin(id)
	m.inodes.with(id, func(i *inode) { i.resizing.invalidations++ })
	return func() {
		m.inodes.with(id, func(i *inode) { i.resizing.invalidations-- })
		m.inodes.unpin(id)
	}
}

// isSettled reports whether the kernel has had time to apply the last length that it was told. An invalidation would
// make it discard that.
func (r resizing) isSettled() bool {
	return time.Since(r.shown) >= refreshEvery/2 && time.Since(r.shortRead) >= shortReadGrace
}

// awaitTruncation waits until the kernel has the length from a truncation that is in progress, if it may have missed a
// shorter length because of that.
func (m *mount) awaitTruncation(ctx context.Context, id namespace.Inode) {
	r := m.inodes.get(id).resizing
	if time.Since(r.shortened) > shortenedFor {
		return
	}
	for ; r.truncates > 0 && ctx.Err() == nil; r = m.inodes.get(id).resizing {
		time.Sleep(time.Millisecond)
	}
	time.Sleep(truncateGrace - time.Since(r.truncated))
}
