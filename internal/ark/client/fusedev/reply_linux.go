package fusedev

import (
	"slices"
	"unsafe"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"gopherwood/internal/platform/buffer"
)

// FUSE's operation codes.
const (
	opForget      = 2
	opRead        = 15
	opWrite       = 16
	opRelease     = 18
	opGetXattr    = 22
	opListXattr   = 23
	opReadDir     = 28
	opReleaseDir  = 29
	opIoctl       = 39
	opBatchForget = 42
	opReadDirPlus = 44
)

// bytesOf returns the memory of one of the protocol's structures.
func bytesOf[T any](v *T) []byte { return unsafe.Slice((*byte)(unsafe.Pointer(v)), unsafe.Sizeof(*v)) }

// replyRoom returns the most that the reply to a request can have after its header.
func replyRoom(r request) int {
	switch r.header().Opcode {
	case opRead, opReadDir, opReadDirPlus:
		return int((*fuse.ReadIn)(unsafe.Pointer(r.header())).Size)
	case opGetXattr, opListXattr, opIoctl:
		return xattrBytes
	}
	return replyBytes
}

// handle executes a request, replies to it, and releases it.
func (c *Conn) handle(r request) fuse.Status {
	defer c.release(r)
	in, head, body := *r.header(), &fuse.OutHeader{}, buffer.Get(replyRoom(r))
	defer buffer.Put(body)
	defer c.reads.remove(&in)
	n, status := c.protocol.HandleRequest([][]byte{r.bytes}, [][]byte{bytesOf(head), body})
	if n > 0 {
		status, body = fuse.Status(-head.Status), body[:n-len(bytesOf(head))]
	} else {
		body = nil
	}
	if !status.Ok() || (n > 0 && in.Opcode != opRead) { // see directReads
		c.reply(&in, status, body)
	}
	return status
}

// directReads replies to successful reads itself. go-fuse would first copy their data into one buffer.
type directReads struct {
	fuse.RawFileSystem
	c *Conn
}

// scattered is a fuse.ReadResult whose data are in several buffers.
type scattered interface {
	Slices() ([][]byte, fuse.Status)
}

func (d directReads) Read(cancel <-chan struct{}, in *fuse.ReadIn, buf []byte) (fuse.ReadResult, fuse.Status) {
	node := in.NodeId // the file system may change it
	result, status := d.RawFileSystem.Read(cancel, in, buf)
	if !status.Ok() {
		return nil, status
	}
	defer result.Done()
	var parts [][]byte
	if s, ok := result.(scattered); ok {
		parts, status = s.Slices()
	} else {
		buf, status = result.Bytes(buf)
		parts = [][]byte{buf}
	}
	if !status.Ok() {
		return nil, status
	}
	if !slices.ContainsFunc(parts, func(part []byte) bool { return len(part) > 0 }) {
		d.c.reads.await(cancel, node, in.Offset)
	}
	d.c.reply(&in.InHeader, status, parts...)
	return nil, status
}

// reply answers a request. Usually the kernel only copies the reply and wakes the caller. But it completes reads,
// writes and releases within the call, and may then wait for a page that another request holds.
func (c *Conn) reply(to *fuse.InHeader, status fuse.Status, parts ...[]byte) {
	mayBlock := to.Opcode == opRead || to.Opcode == opWrite || to.Opcode == opRelease || to.Opcode == opReleaseDir
	switch errno := c.write(fuse.OutHeader{Unique: to.Unique, Status: -int32(status)}, mayBlock, parts...); errno {
	case 0, unix.ENOENT, unix.ENODEV: // the request or the connection has ended
	default:
		c.log.Warn("the kernel has refused a reply", "opcode", to.Opcode, "error", errno)
	}
}

// Invalidate drops the kernel's attributes of an inode, and unless off is negative its pages from there on: n bytes, or
// all if n is 0. It waits for requests that hold those pages.
func (c *Conn) Invalidate(node uint64, off, n int64) {
	// It fails only if the kernel does not have the inode.
	_ = c.write(fuse.OutHeader{Status: -fuse.NOTIFY_INVAL_INODE}, true,
		bytesOf(&fuse.NotifyInvalInodeOut{Ino: node, Off: off, Length: n}))
}

// Store puts data into the kernel's pages of an inode, and raises its length to their end. It waits for requests that
// hold those pages.
func (c *Conn) Store(node uint64, off int64, data []byte) {
	// It fails only if the kernel does not have the inode.
	_ = c.write(fuse.OutHeader{Status: -fuse.NOTIFY_STORE_CACHE}, true,
		bytesOf(&fuse.NotifyStoreOut{Nodeid: node, Offset: uint64(off), Size: uint32(len(data))}), data)
}

// write sends a message to the kernel. Unless that may block, the scheduler is not told of the call.
func (c *Conn) write(head fuse.OutHeader, mayBlock bool, parts ...[]byte) (errno unix.Errno) {
	vectors := make([]unix.Iovec, 0, replyVectors)
	add := func(b []byte) {
		vectors, head.Length = append(vectors, unix.Iovec{Base: unsafe.SliceData(b)}), head.Length+uint32(len(b))
		vectors[len(vectors)-1].SetLen(len(b))
	}
	add(bytesOf(&head))
	for _, part := range parts {
		add(part)
	}
	errno = unix.ENODEV
	first, count := &vectors[0], uintptr(len(vectors))
	_ = c.raw.Control(func(fd uintptr) { // it fails when the connection is closed
		for errno = unix.EINTR; errno == unix.EINTR; {
			if mayBlock {
				_, _, errno = unix.Syscall(unix.SYS_WRITEV, fd, uintptr(unsafe.Pointer(first)), count)
			} else {
				_, _, errno = unix.RawSyscall(unix.SYS_WRITEV, fd, uintptr(unsafe.Pointer(first)), count)
			}
		}
	})
	return errno
}
