package sock

import (
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// accepted is a connection from a listener.
type accepted struct {
	descriptor
	transfer transfer
	fd       uintptr
	remote   *net.TCPAddr
	from     *listener

	closing sync.Mutex // keeps a new deadline from undoing the one with which Close wakes readers and writers
}

func newAccepted(fd uintptr, remote *net.TCPAddr, from *listener) (net.Conn, error) {
	from.closer.opened(fd)
	c := &accepted{fd: fd, remote: remote, from: from}
	if err := c.open(os.NewFile(fd, "tcp")); err != nil {
		return nil, errors.Join(err, c.file.Close())
	}
	c.transfer.init(&c.descriptor, c)
	return c, nil
}

// Read implements net.Conn.
func (c *accepted) Read(b []byte) (int, error) { return c.transfer.read(b) }

// Write implements net.Conn.
func (c *accepted) Write(b []byte) (int, error) { return c.transfer.write(b) }

// CloseWrite shuts down the sending side.
func (c *accepted) CloseWrite() error {
	return c.control("shutdown", func(fd uintptr) error {
		if _, _, errno := syscall.RawSyscall(unix.SYS_SHUTDOWN, fd, unix.SHUT_WR, 0); errno != 0 {
			return errno
		}
		return nil
	})
}

// Close implements net.Conn.
func (c *accepted) Close() error {
	c.closing.Lock()
	again := c.closed.Swap(true)
	c.closing.Unlock()
	if again {
		return net.ErrClosed
	}
	return c.from.closer.close(c.file, c.fd)
}

// LocalAddr implements net.Conn. After Close it is the listener's address.
func (c *accepted) LocalAddr() net.Addr {
	addr := c.from.addr
	_ = c.Control(func(fd uintptr) {
		switch a, _ := unix.Getsockname(int(fd)); a := a.(type) {
		case *unix.SockaddrInet4:
			addr = &net.TCPAddr{IP: a.Addr[:], Port: a.Port}
		case *unix.SockaddrInet6:
			addr = &net.TCPAddr{IP: a.Addr[:], Port: a.Port}
		}
	})
	return addr
}

// RemoteAddr implements net.Conn.
func (c *accepted) RemoteAddr() net.Addr { return c.remote }

// SetDeadline implements net.Conn.
func (c *accepted) SetDeadline(t time.Time) error { return c.limit((*os.File).SetDeadline, t) }

// SetReadDeadline implements net.Conn.
func (c *accepted) SetReadDeadline(t time.Time) error { return c.limit((*os.File).SetReadDeadline, t) }

// SetWriteDeadline implements net.Conn.
func (c *accepted) SetWriteDeadline(t time.Time) error {
	return c.limit((*os.File).SetWriteDeadline, t)
}

func (c *accepted) limit(set func(*os.File, time.Time) error, t time.Time) error {
	c.closing.Lock()
	defer c.closing.Unlock()
	if c.closed.Load() {
		return net.ErrClosed
	}
	return set(c.file, t)
}
