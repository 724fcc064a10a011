package fusefs

import (
	"context"
	"math"
	"os"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/metadata/namespace"
)

// The kernel fills the rest of a short read with zeros, and takes the file's new length from it. But it ignores that
// length, and keeps the zeros, if the attributes have changed since it sent the request, or if a program on this host
// is truncating the file. Every write(2) and every invalidation is such a change.
//
// So when a read finds that another host has shortened a file, the mount holds back the changes of other threads for
// shortReadGrace. If one of them may have overtaken the read already, the mount refuses it. The kernel then sends a new
// one, or the program gets EINTR.
//
// The kernel does not repeat the read of a page that a local write has left incomplete. A program that has merely
// written before it reads must get no error, so that read is refused only if the changes go on while it waits.

// resizing is what the mount knows about the changes of a file's length.
type resizing struct {
	shown     time.Time // when the kernel was last told of another length
	shortened time.Time // when that was a shorter one, other than by a truncation on this host
	replied   time.Time // the same for a reply with attributes, which the kernel may have ignored
	shortRead time.Time // when a read last found a shorter one
	reader    uint32    // the thread of that read
	changes   int       // of the kernel's attributes, in progress
	ended     uint64    // how many have ended
	changed   bool      // one has ended since a read was last refused
	changer   uint32    // the thread that made all of those, or anyThread
	written   int64     // the end of local writes since the kernel's pages were dropped
	truncates int       // in progress on this host
	truncated time.Time // when the last one ended
}

const (
	anyThread   = 0              // several threads, or one outside the mount's PID namespace
	mountThread = math.MaxUint32 // the mount itself
)

func sameThread(a, b uint32) bool { return a == b && a != anyThread }

// readStart is what was true of a file when a read arrived.
type readStart struct {
	length  int64  // that the kernel knew
	changes uint64 // resizing.ended
	waited  bool   // the changes before the read no longer count
}

func (m *mount) beginRead(id namespace.Inode) (start readStart) {
	m.inodes.with(id, func(i *inode) { start = readStart{length: i.shown.length, changes: i.resizing.ended} })
	return start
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
	m.inodes.with(id, func(i *inode) {
		i.shown.length = max(i.shown.length, end)
		i.resizing.written = max(i.resizing.written, end)
	})
}

// acceptRead returns OK if a read may be answered with n bytes, and waits until it may.
//
// Read-ahead does not block the program, whose next write would change the attributes. So it fails at a length that the
// kernel does not know, and the kernel then reads the pages that it needs one by one.
func (m *mount) acceptRead(
	ctx context.Context, h *handle, in *fuse.ReadIn, start readStart, n int,
) (status fuse.Status) {
	if n == int(in.Size) || in.ReadFlags&fuse.READ_LOCKOWNER != 0 { // only direct reads have an owner
		return fuse.OK
	}
	end, page := int64(in.Offset)+int64(n), os.Getpagesize()
	var overtaken, waits bool
	m.inodes.with(h.id, func(i *inode) {
		r := &i.resizing
		shortens := end < min(i.shown.length, start.length) // what a local write has added since does not count
		// A change can also have made the kernel ignore the shorter length in a recent reply.
		doubtful := shortens || time.Since(r.replied) < truncateGrace
		concurrent := r.changes > 0 || r.ended != start.changes
		earlier := r.changed && !sameThread(r.changer, in.Pid) && !start.waited
		overtaken = doubtful && (concurrent || earlier)
		if overtaken && !concurrent && int(in.Size) <= page && r.written > int64(in.Offset) {
			waits = true
			return
		}
		if shortens || overtaken {
			r.shortRead, r.reader = time.Now(), in.Pid
		}
		switch {
		case int(in.Size) > page && (end < i.shown.length || int(in.Size)-n >= page):
			status = fuse.EAGAIN
		case overtaken:
			status = fuse.EINTR
		case shortens:
			i.noteLength(end)
		}
	})
	switch {
	case waits:
		time.Sleep(truncateGrace)
		start.waited = true
		return m.acceptRead(ctx, h, in, start, n)
	case overtaken:
		time.Sleep(truncateGrace) // for the changes in progress to end, and for the kernel to apply them
		m.inodes.with(h.id, func(i *inode) { i.resizing.changed = false })
	case status.Ok():
		m.awaitTruncation(ctx, h.id)
	}
	return status
}

// beginChange waits until a thread may change the kernel's attributes of a file, whose record must be pinned. The caller
// then calls endChange.
func (m *mount) beginChange(id namespace.Inode, thread uint32) {
	for {
		var wait time.Duration
		m.inodes.with(id, func(i *inode) {
			r := &i.resizing
			joins := thread == mountThread && r.changes > 0 // it may be a part of that one, and no read is accepted now
			if !r.shortRead.IsZero() && !joins && !sameThread(r.reader, thread) {
				wait = shortReadGrace - time.Since(r.shortRead)
			}
			if wait <= 0 {
				r.changes++
			}
		})
		if wait <= 0 {
			return
		}
		time.Sleep(wait)
	}
}

func (m *mount) endChange(id namespace.Inode, thread uint32) {
	m.inodes.with(id, func(i *inode) {
		r := &i.resizing
		if r.changed && r.changer != thread {
			thread = anyThread
		}
		r.changes--
		r.ended++
		r.changed, r.changer = true, thread
	})
}

// invalidateNow is fusedev.Conn.Invalidate as a change.
func (m *mount) invalidateNow(id namespace.Inode, off, n int64) {
	m.inodes.pin(id)
	defer m.inodes.unpin(id)
	m.beginChange(id, mountThread)
	m.kernel.Invalidate(uint64(id), off, n)
	if off == 0 && n == 0 { // it needed all pages, so the reads that it has overtaken were answered before its end
		m.inodes.with(id, func(i *inode) { i.resizing.changes, i.resizing.written = i.resizing.changes-1, 0 })
	} else {
		m.endChange(id, mountThread)
	}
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
