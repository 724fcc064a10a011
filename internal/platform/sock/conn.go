//go:build unix

package sock

import (
	"io"
	"net"
	"os"
	"syscall"
)

// conn is a TCP connection whose Read and Write are this package's.
type conn struct {
	*net.TCPConn
	transfer
}

// transfer reads and writes a socket that is in Go's poller.
type transfer struct {
	raw  syscall.RawConn
	ends net.Conn // for the addresses in errors

	// Owned by the goroutine that reads, and that writes.
	in, out half
	onRead  func(fd uintptr) bool
	onWrite func(fd uintptr) bool
	onTry   func(fd uintptr)
}

// half is one direction's call under way.
type half struct {
	b   []byte
	n   int
	err error
}

// Wrap returns a connection with the same deadlines and the same end as c, which reads and writes as this package does. At most one goroutine may
// read, and one write, at a time. What is no TCP connection is returned as it is.
func Wrap(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	w := &conn{TCPConn: tcp}
	w.init(raw, tcp)
	return w
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) { return c.read(b) }

// Write implements net.Conn.
func (c *conn) Write(b []byte) (int, error) { return c.write(b) }

func (c *transfer) init(raw syscall.RawConn, ends net.Conn) {
	c.raw, c.ends = raw, ends
	c.onRead, c.onWrite = c.readReady, c.writeReady
	c.onTry = func(fd uintptr) { c.writeReady(fd) }
}

func (c *transfer) read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	c.in = half{b: b}
	err := c.raw.Read(c.onRead) // its own errors: closed, or past the deadline
	n, failed := c.in.n, c.in.err
	c.in = half{}
	switch {
	case err != nil:
		return 0, err
	case failed != nil:
		return 0, c.explain("read", failed)
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}

func (c *transfer) write(b []byte) (int, error) {
	c.out = half{b: b}
	err := c.raw.Write(c.onWrite)
	n, failed := c.out.n, c.out.err
	c.out = half{}
	if err == nil && failed != nil {
		err = c.explain("write", failed)
	}
	return n, err
}

// TryWrite writes as much of b as the socket takes at once, and returns how much that was. It never waits, and so
// ignores the write deadline. It writes nothing if c is not a connection from Wrap, or has failed, which the next Write
// reports. It must not run beside a Write.
func TryWrite(c net.Conn, b []byte) int {
	w, ok := c.(*conn)
	if !ok {
		return 0
	}
	w.out = half{b: b}
	_ = w.raw.Control(w.onTry) // it fails when c is closed
	n := w.out.n
	w.out = half{}
	return n
}

// readReady is called with the descriptor: first at once, then whenever there may be something.
func (c *transfer) readReady(fd uintptr) bool {
	c.in.n, c.in.err = Read(fd, c.in.b)
	return c.in.err != syscall.EAGAIN
}

func (c *transfer) writeReady(fd uintptr) bool {
	o := &c.out
	for o.n < len(o.b) {
		n, err := Write(fd, o.b[o.n:])
		if err == syscall.EAGAIN {
			return false
		}
		if o.n += n; err != nil {
			o.err = err
			break
		}
	}
	return true
}

// explain makes the error that net would have made.
func (c *transfer) explain(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.ends.LocalAddr(), Addr: c.ends.RemoteAddr(), Err: os.NewSyscallError(op, err)}
}
