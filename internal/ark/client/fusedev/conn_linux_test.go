package fusedev

import (
	"bytes"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

const (
	opReadLink  = 5
	opFlush     = 25
	opInit      = 26
	opInterrupt = 36
	maxWrite    = 128 << 10
	slowOffset  = 4096
	endOffset   = 8192
)

// testFS has a file whose reads are in three parts, and whose flushes wait for an interrupt.
type testFS struct {
	fuse.RawFileSystem
	flushing chan struct{}
	slowRead chan struct{} // lets the read at slowOffset end
	released atomic.Int32
}

type parts struct {
	fuse.ReadResult
	fs *testFS
}

func (parts) Slices() ([][]byte, fuse.Status) {
	return [][]byte{[]byte("ab"), nil, []byte("c")}, fuse.OK
}
func (p parts) Done() { p.fs.released.Add(1) }

func (fs *testFS) Read(_ <-chan struct{}, in *fuse.ReadIn, buf []byte) (fuse.ReadResult, fuse.Status) {
	switch in.Offset {
	case 0:
		return parts{fs: fs}, fuse.OK
	case 1:
		return fuse.ReadResultData(buf[:copy(buf, strings.Repeat("r", maxWrite))]), fuse.OK
	case slowOffset:
		<-fs.slowRead
		return fuse.ReadResultData([]byte("end")), fuse.OK
	case endOffset:
		return fuse.ReadResultData(nil), fuse.OK
	}
	return nil, fuse.EIO
}

func (*testFS) Write(_ <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	return uint32(bytes.Count(data, []byte{byte(in.Offset)})), fuse.OK
}

func (*testFS) Readlink(<-chan struct{}, *fuse.InHeader) ([]byte, fuse.Status) {
	return bytes.Repeat([]byte("l"), unix.PathMax-1), fuse.OK
}

func (*testFS) GetXAttr(_ <-chan struct{}, _ *fuse.InHeader, _ string, dest []byte) (uint32, fuse.Status) {
	return uint32(copy(dest, strings.Repeat("x", xattrBytes))), fuse.OK
}

func (fs *testFS) Flush(cancel <-chan struct{}, _ *fuse.FlushIn) fuse.Status {
	close(fs.flushing)
	<-cancel
	return fuse.EINTR
}

// kernel is the other end of a connection. Like /dev/fuse, its socket keeps the boundaries of messages.
type kernel struct {
	*testing.T
	*os.File
	fs   *testFS
	conn *Conn
}

func connect(t *testing.T) kernel {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	k := kernel{T: t, File: os.NewFile(uintptr(fds[0]), "kernel")}
	k.fs = &testFS{RawFileSystem: fuse.NewDefaultRawFileSystem(), flushing: make(chan struct{})}
	k.fs.slowRead = make(chan struct{})
	if err := k.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	k.send(bytesOf(&fuse.InitIn{InHeader: header(opInit, 1), Major: 7, Minor: 36}))
	k.conn, err = Open(fds[1], k.fs, fuse.MountOptions{MaxWrite: maxWrite}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	k.receive()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		k.conn.Serve()
	}()
	t.Cleanup(func() {
		_ = k.Close()
		<-ended
	})
	return k
}

func header(opcode uint32, unique uint64) fuse.InHeader {
	return fuse.InHeader{Opcode: opcode, Unique: unique, NodeId: 2}
}

func (k kernel) send(parts ...[]byte) {
	if _, err := k.Write(slices.Concat(parts...)); err != nil {
		k.Fatal(err)
	}
}

func (k kernel) receive() (fuse.OutHeader, []byte) {
	b := make([]byte, 2*maxWrite)
	n, err := k.Read(b)
	head := *(*fuse.OutHeader)(unsafe.Pointer(&b[0]))
	if err != nil || int(head.Length) != n {
		k.Fatalf("a message of %d bytes has the length %d: %v", n, head.Length, err)
	}
	return head, b[unsafe.Sizeof(head):n]
}

func (k kernel) expect(unique uint64, status fuse.Status, body string) {
	k.Helper()
	if head, got := k.receive(); head.Unique != unique || head.Status != -int32(status) || string(got) != body {
		k.Fatalf("got %+v with %.20q, want request %d, %v, %d bytes %.20q", head, got, unique, status, len(body), body)
	}
}

func TestEachRequestGetsOneCompleteReply(t *testing.T) {
	k := connect(t)
	k.send(bytesOf(new(header(opForget, 2))), make([]byte, 8))
	k.send(bytesOf(&fuse.ReadIn{InHeader: header(opRead, 3), Size: 4096}))
	k.expect(3, fuse.OK, "abc")
	k.send(bytesOf(&fuse.ReadIn{InHeader: header(opRead, 4), Offset: 1, Size: maxWrite}))
	k.expect(4, fuse.OK, strings.Repeat("r", maxWrite))
	k.send(bytesOf(&fuse.ReadIn{InHeader: header(opRead, 5), Offset: 2, Size: 4096}))
	k.expect(5, fuse.EIO, "")
	k.send(bytesOf(new(header(opReadLink, 6))))
	k.expect(6, fuse.OK, strings.Repeat("l", unix.PathMax-1))
	k.send(bytesOf(&fuse.GetXAttrIn{InHeader: header(opGetXattr, 7), Size: xattrBytes}), []byte("user.a\x00"))
	k.expect(7, fuse.OK, strings.Repeat("x", xattrBytes))
	k.send(bytesOf(new(header(4000, 8))))
	k.expect(8, fuse.ENOSYS, "")
	for k.fs.released.Load() == 0 { // it follows the reply
		time.Sleep(time.Millisecond)
	}
}

func TestConcurrentWritesKeepTheirData(t *testing.T) {
	k, sizes := connect(t), []int{1, copiedBytes, maxWrite}
	for round := range 50 {
		for i, n := range sizes {
			in := &fuse.WriteIn{InHeader: header(opWrite, uint64(i)), Offset: uint64(3*round + i), Size: uint32(n)}
			k.send(bytesOf(in), bytes.Repeat([]byte{byte(in.Offset)}, n))
		}
		for range sizes {
			head, got := k.receive()
			if want := bytesOf(&fuse.WriteOut{Size: uint32(sizes[head.Unique])}); !bytes.Equal(got, want) {
				t.Fatalf("write %d of round %d: got %v, want %v", head.Unique, round, got, want)
			}
		}
	}
}

func TestInterruptReachesAWaitingRequest(t *testing.T) {
	k := connect(t)
	k.send(bytesOf(&fuse.FlushIn{InHeader: header(opFlush, 2)}))
	<-k.fs.flushing
	k.send(bytesOf(&fuse.InterruptIn{InHeader: header(opInterrupt, 5), Unique: 4}))
	k.expect(5, fuse.EAGAIN, "") // the kernel repeats an interrupt that has overtaken its request
	k.send(bytesOf(&fuse.InterruptIn{InHeader: header(opInterrupt, 3), Unique: 2}))
	k.expect(2, fuse.EINTR, "")
}

func TestReadBeyondTheEndWaitsForEarlierReadsOfItsFile(t *testing.T) {
	k := connect(t)
	k.send(bytesOf(&fuse.ReadIn{InHeader: header(opRead, 2), Offset: slowOffset, Size: 4096}))
	k.send(bytesOf(&fuse.ReadIn{InHeader: header(opRead, 3), Offset: endOffset, Size: 4096}))
	otherFile := &fuse.ReadIn{InHeader: header(opRead, 4), Offset: endOffset, Size: 4096}
	otherFile.NodeId++
	k.send(bytesOf(otherFile))
	k.expect(4, fuse.OK, "")
	k.send(bytesOf(&fuse.ReadIn{InHeader: header(opRead, 5), Size: 4096}))
	k.expect(5, fuse.OK, "abc")
	close(k.fs.slowRead)
	k.expect(2, fuse.OK, "end")
	k.expect(3, fuse.OK, "")
}

func TestInvalidate(t *testing.T) {
	k := connect(t)
	k.conn.Invalidate(7, 4096, 1)
	k.expect(0, fuse.NOTIFY_INVAL_INODE, string(bytesOf(&fuse.NotifyInvalInodeOut{Ino: 7, Off: 4096, Length: 1})))
}
