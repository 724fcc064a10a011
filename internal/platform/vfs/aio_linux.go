//go:build linux && (amd64 || arm64)

package vfs

import (
	"errors"
	"io"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// aioFile is a direct file whose writes do not occupy a thread while the disk works: they are given to the kernel
// (io_submit) and waited for in the network poller, through an eventfd.
//
// A thread that blocks in a system call wakes the runtime's monitor, which polls every 20 µs for as long as that
// happens, and hands its processor to another thread and back. At 2,000 small writes a second that took more processor
// time than everything else that a server did.
//
// io_submit may block in its turn, on the file's metadata or for room in the device's queue. So it is first asked not
// to (RWF_NOWAIT), in a call that the scheduler is not told of, and where it would have to, once more in an ordinary
// one. RWF_NOWAIT does not cover a frozen filesystem, where the unannounced call blocks the garbage collector and with
// it every goroutine. A process that has to outlive a hung disk therefore makes only ordinary calls: see Watch.
//
// O_DSYNC holds as for a plain write: the kernel completes the request only when the bytes are durable.
//
// Kernels before 4.13 refuse RWF_NOWAIT. They get plain writes and no asynchronous ones without that flag, since the
// oldest of them sync such a request before it is written. So do containers that have io_setup and refuse io_submit.
type aioFile struct {
	*directFile

	mu      sync.Mutex // one request at a time
	plain   bool       // the kernel doesn't let this process have it
	closed  bool
	context uintptr  // the kernel's aio_context_t, for one request; 0 before the first write
	done    *os.File // the eventfd, counting completed requests
	poll    syscall.RawConn
	onPoll  func(fd uintptr) bool
	request iocb
	list    *iocb // what io_submit is given the address of
	result  ioEvent
	broken  error     // a request whose end is not known
	batch   *aioBatch // nil before the first FetchAll
}

// iocb is struct iocb of linux/aio_abi.h, on a little-endian machine.
type iocb struct {
	data     uint64 // is returned in the event
	_        uint32 // key
	rwFlags  uint32
	opcode   uint16
	_        int16 // priority
	fd       uint32
	buf      uint64
	bytes    uint64
	offset   int64
	_        uint64 // reserved
	flags    uint32
	resultFD uint32
}

// ioEvent is struct io_event.
type ioEvent struct {
	data, obj uint64
	res, res2 int64
}

// ioRing is the head of struct aio_ring of the kernel's fs/aio.c, which a context is the address of. The events follow
// it. The kernel moves the tail, whoever takes an event the head; libaio reads it too, so that it stays as it is.
type ioRing struct {
	_            uint32 // id
	size         uint32 // in events
	head, tail   uint32
	magic        uint32
	_            uint32 // compatible features
	incompatible uint32 // features
	headerBytes  uint32
}

// Of linux/aio_abi.h, linux/fs.h and fs/aio.c.
const (
	iocbPread     = 0
	iocbPwrite    = 1
	iocbFlagResFD = 1
	rwfNoWait     = 0x8
	ringMagic     = 0xa10a10a1
)

// asynchronous is a direct file whose writes are asynchronous, where the kernel lets this process have that.
func asynchronous(f *directFile) File { return &aioFile{directFile: f} }

// setUp prepares the first write.
func (a *aioFile) setUp() error {
	if err := a.refuse.ask(callSetup); err != nil {
		return err
	}
	if _, _, errno := unix.Syscall(unix.SYS_IO_SETUP, 1, uintptr(unsafe.Pointer(&a.context)), 0); errno != 0 {
		return errno // not built in, not allowed in this container, or fs.aio-max-nr is used up
	}
	if r := a.ring(); r.magic != ringMagic || r.incompatible != 0 || r.headerBytes != uint32(unsafe.Sizeof(*r)) {
		return errors.New("vfs: the kernel's ring of asynchronous requests has an unknown format")
	}
	if err := a.refuse.ask(callEvent); err != nil {
		return err
	}
	fd, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		return err
	}
	a.done = os.NewFile(uintptr(fd), "eventfd")
	if a.poll, err = a.done.SyscallConn(); err != nil {
		return err
	}
	a.request = iocb{fd: uint32(a.Fd()), flags: iocbFlagResFD, resultFD: uint32(fd)}
	a.onPoll, a.list = a.completed, &a.request
	return nil
}

// tearDown waits for a request that is under way.
func (a *aioFile) tearDown() {
	if a.context != 0 {
		_, _, _ = unix.Syscall(unix.SYS_IO_DESTROY, a.context, 0, 0)
	}
	if a.done != nil {
		_ = a.done.Close() // nothing was written to it that could be lost
	}
	a.context, a.done = 0, nil
}

// Close implements File.
func (a *aioFile) Close() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tearDown()
	a.batch.close()
	a.closed = true
	return a.directFile.Close()
}

// WriteAt implements File.
func (a *aioFile) WriteAt(b []byte, off int64) (int, error) {
	return a.move(iocbPwrite, b, off, a.directFile.WriteAt)
}

// Fetch implements Fetcher.
func (a *aioFile) Fetch(b []byte, off int64) (int, error) {
	return a.move(iocbPread, b, off, a.directFile.ReadAt)
}

// move reads or writes. inPlain does so where it can't be done asynchronously.
func (a *aioFile) move(opcode uint16, b []byte, off int64, inPlain func([]byte, int64) (int, error)) (n int, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.context == 0 && !a.plain && !a.closed && a.setUp() != nil {
		a.tearDown()
		a.plain = true
	}
	if a.plain || a.closed || len(b) == 0 {
		return inPlain(b, off)
	}
	a.request.opcode = opcode
	for n < len(b) && err == nil {
		var k int
		k, err = a.ask(b[n:], off+int64(n))
		n += k
	}
	if a.broken == nil && (isRefusal(err) || errors.Is(err, unix.EAGAIN)) && IsAligned(b, off) {
		a.tearDown()
		a.plain = true
		return inPlain(b, off)
	}
	switch {
	case opcode == iocbPread && errors.Is(err, io.ErrShortWrite):
		err = io.EOF
	case err != nil:
		err = &os.PathError{Op: [...]string{iocbPread: "read", iocbPwrite: "write"}[opcode], Path: a.Name(), Err: err}
	}
	return n, err
}

// ask makes one request and waits for it.
func (a *aioFile) ask(b []byte, off int64) (int, error) {
	if a.broken != nil {
		return 0, a.broken
	}
	var pins runtime.Pinner
	pins.Pin(unsafe.SliceData(b))
	r := &a.request
	r.buf, r.bytes, r.offset = uint64(uintptr(unsafe.Pointer(unsafe.SliceData(b)))), uint64(len(b)), off
	r.rwFlags = rwfNoWait
	n, err := a.submit()
	if err == unix.EAGAIN || err == unix.EOPNOTSUPP {
		r.rwFlags = 0
		n, err = a.submit()
	}
	if a.broken == nil {
		pins.Unpin() // else the kernel may still use b
	}
	if err == nil && n == 0 {
		err = io.ErrShortWrite
	}
	return n, err
}

// submit gives the request to the kernel, which may answer before it returns, and waits for its end.
func (a *aioFile) submit() (int, error) {
	call := callSubmit
	if a.request.rwFlags&rwfNoWait != 0 {
		call = callNoWait
	}
	for _, c := range []string{call, callDirectWrite} {
		if err := a.refuse.ask(c); err != nil {
			return 0, err
		}
	}
	for {
		var errno unix.Errno
		if a.request.rwFlags&rwfNoWait != 0 && !watching.Load() {
			_, _, errno = unix.RawSyscall(unix.SYS_IO_SUBMIT, a.context, 1, uintptr(unsafe.Pointer(&a.list)))
		} else {
			_, _, errno = unix.Syscall(unix.SYS_IO_SUBMIT, a.context, 1, uintptr(unsafe.Pointer(&a.list)))
		}
		if errno == 0 {
			break
		}
		if errno != unix.EINTR {
			return 0, errno
		}
	}
	if err := a.poll.Read(a.onPoll); err != nil {
		a.broken = err
		return 0, err
	}
	if a.result.res < 0 {
		return 0, unix.Errno(-a.result.res)
	}
	return int(a.result.res), nil
}

// ring is where the kernel puts finished requests.
func (a *aioFile) ring() *ioRing { return *(**ioRing)(unsafe.Pointer(&a.context)) }

// completed takes the result of the one request from the ring, if it is there; false is to be called again when the
// eventfd has counted. Nobody reads that count: the poller is told of each change of it.
func (a *aioFile) completed(uintptr) bool {
	r := a.ring()
	head := r.head
	if head == atomic.LoadUint32(&r.tail) {
		return false
	}
	a.result = *(*ioEvent)(unsafe.Add(unsafe.Pointer(r), unsafe.Sizeof(*r)+uintptr(head)*unsafe.Sizeof(a.result)))
	atomic.StoreUint32(&r.head, (head+1)%r.size)
	return true
}
