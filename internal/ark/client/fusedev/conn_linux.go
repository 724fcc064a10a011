package fusedev

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"gopherwood/internal/ark/common/workerpool"
	"gopherwood/internal/platform/buffer"
)

// Conn is a FUSE connection.
type Conn struct {
	file     *os.File
	raw      syscall.RawConn
	protocol *fuse.ProtocolServer
	log      *slog.Logger
	reads    readOrder
	inputs   sync.Pool // of *[]byte with room for any request; the kernel refuses a smaller buffer
}

// request is a message from the kernel.
type request struct {
	bytes []byte
	input *[]byte // that has the bytes, or nil if they are from package buffer
}

func (r request) header() *fuse.InHeader { return (*fuse.InHeader)(unsafe.Pointer(&r.bytes[0])) }

// Open takes over the descriptor of a new mount, and answers the kernel's INIT. opts must set MaxWrite.
func Open(fd int, fs fuse.RawFileSystem, opts fuse.MountOptions, log *slog.Logger) (*Conn, error) {
	if err := unix.SetNonblock(fd, true); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	c := &Conn{file: os.NewFile(uintptr(fd), "/dev/fuse"), log: log}
	opts.Logger = slog.NewLogLogger(log.Handler(), slog.LevelWarn)
	c.protocol = fuse.NewProtocolServer(directReads{fs, c}, &opts)
	c.inputs.New = func() any { return new(make([]byte, opts.MaxWrite+headerRoom)) }
	if err := c.init(); err != nil {
		return nil, errors.Join(fmt.Errorf("initialize the FUSE connection: %w", err), c.file.Close())
	}
	return c, nil
}

func (c *Conn) init() (err error) {
	if err := c.file.SetDeadline(time.Time{}); err != nil { // the poller has refused the descriptor
		return err
	}
	if c.raw, err = c.file.SyscallConn(); err != nil {
		return err
	}
	r, err := c.await()
	if err != nil {
		return err
	}
	if status := c.handle(r); !status.Ok() {
		return syscall.Errno(status)
	}
	return nil
}

// Serve serves requests until the kernel ends the connection. It does not wait for those that are still being handled.
func (c *Conn) Serve() {
	defer c.file.Close()
	done := make(chan struct{})
	defer close(done)
	workers := workerpool.Until(done)
	for {
		r, err := c.await()
		switch {
		case errors.Is(err, unix.ENODEV):
			return
		case err != nil:
			c.log.Error("cannot read from the FUSE connection", "error", err)
			return
		case r.header().Opcode == opForget || r.header().Opcode == opBatchForget: // no caller limits their number
			c.handle(r)
		default:
			workers.Do(func() { c.work(r) })
		}
	}
}

// work handles a request. After a large one it takes another if one is waiting, so that several CPUs copy the data of
// concurrent writers.
func (c *Conn) work(r request) {
	for c.handle(r); r.input != nil; c.handle(r) {
		var err error
		if c.raw.Control(func(fd uintptr) { r, err = c.read(fd) }) != nil || err != nil {
			return
		}
	}
}

// await returns the next request.
func (c *Conn) await() (r request, err error) {
	if c.raw.Read(func(fd uintptr) bool { r, err = c.read(fd); return err != unix.EAGAIN }) != nil {
		return r, unix.ENODEV // the poller reports the end of a connection as an error
	}
	return r, err
}

// read returns a request, or EAGAIN. The call never waits, so the scheduler is not told of it.
func (c *Conn) read(fd uintptr) (request, error) {
	for input := c.inputs.Get().(*[]byte); ; {
		n, _, errno := unix.RawSyscall(unix.SYS_READ, fd, uintptr(unsafe.Pointer(&(*input)[0])), uintptr(len(*input)))
		switch {
		case errno == unix.EINTR || errno == unix.ENOENT: // the caller has withdrawn the request
			continue
		case errno != 0 || n == 0:
			c.inputs.Put(input)
			return request{}, cmp.Or(errno, unix.ENODEV)
		case n > copiedBytes:
			return request{(*input)[:n], input}, nil
		}
		r := request{bytes: append(buffer.Get(int(n))[:0], (*input)[:n]...)}
		c.inputs.Put(input)
		c.reads.add(r)
		return r, nil
	}
}

func (c *Conn) release(r request) {
	if r.input != nil {
		c.inputs.Put(r.input)
	} else {
		buffer.Put(r.bytes)
	}
}
