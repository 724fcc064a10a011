package fusefs

import (
	"context"
	"os"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/namespace"
)

// The kernel fills the rest of a short read with zeros, and takes the file's new length from it. But it ignores that
// length, and keeps the zeros, if the attributes have changed since it sent the request, or if a program on this host
// is truncating the file. After another host has shortened a file, the mount avoids both.

// resizing is what the mount knows about the changes of a file's length.
type resizing struct {
	shown     time.Time // when the kernel was last told of another length
	shortened time.Time // when that was a shorter one, other than by a truncation on this host
	truncates int       // in progress on this host
	truncated time.Time // when the last one ended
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

// acceptRead reports whether a read may be answered with n bytes, and waits until it may.
//
// Read-ahead does not block the program, whose next write would change the attributes. So it fails at a length that the
// kernel does not know, and the kernel then reads the pages that it needs one by one.
func (m *mount) acceptRead(ctx context.Context, h *handle, in *fuse.ReadIn, n int) (accepted bool) {
	if n == int(in.Size) || in.ReadFlags&fuse.READ_LOCKOWNER != 0 { // only direct reads have an owner
		return true
	}
	end, page := int64(in.Offset)+int64(n), os.Getpagesize()
	m.inodes.with(h.id, func(i *inode) {
		accepted = int(in.Size) <= page || (int(in.Size)-n < page && i.shown.length <= end)
		if accepted {
			i.noteLength(min(i.shown.length, end))
		}
	})
	if accepted {
		m.awaitTruncation(ctx, h.id)
	}
	return accepted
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
