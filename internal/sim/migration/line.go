package migration

import (
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

// line is a connection from one of our servers to a ZooKeeper's port for the others. Our end is a net.Conn, ZooKeeper's a
// handler that is called. Bytes are late and stay in order; a line breaks at both ends, at different times.
type line struct {
	w       *world
	handler *handler // ZooKeeper's end; nil once it has let go
	unread  []byte   // for us
	ended   bool     // so that we know
	closed  bool     // by us
	readBy  time.Time
	upAt    int64 // when the last bytes arrive there
	downAt  int64 // and here
	delay   int64

	uptodate bool // ZooKeeper has let the observer in
}

// Read implements net.Conn.
func (l *line) Read(b []byte) (int, error) {
	for {
		switch {
		case l.closed:
			return 0, net.ErrClosed
		case len(l.unread) > 0:
			n := copy(b, l.unread)
			l.unread = l.unread[n:]
			return n, nil
		case l.ended:
			return 0, io.EOF
		case !l.w.clock().Before(l.readBy):
			return 0, os.ErrDeadlineExceeded
		}
		l.w.park(l, l.readBy.Sub(l.w.clock()))
	}
}

// Write implements net.Conn.
func (l *line) Write(b []byte) (int, error) {
	if l.closed {
		return 0, net.ErrClosed
	}
	if l.ended {
		return 0, syscall.EPIPE
	}
	data := append([]byte(nil), b...)
	l.upAt = max(l.upAt, l.w.nowUs+l.w.soon(l.delay))
	l.w.after(l.upAt-l.w.nowUs, func() {
		if l.handler != nil {
			l.handler.receive(data)
		}
	})
	return len(b), nil
}

// down sends bytes to us.
func (l *line) down(b []byte) {
	data := append([]byte(nil), b...)
	l.downAt = max(l.downAt, l.w.nowUs+l.w.soon(l.delay))
	l.w.after(l.downAt-l.w.nowUs, func() {
		l.unread = append(l.unread, data...)
		l.w.wake(l)
	})
}

// hangUp is ZooKeeper's close. If it was killed, what is on its way may get lost.
func (l *line) hangUp(killed bool) {
	if l.handler = nil; killed && l.w.IntN(2) == 0 {
		l.downAt = l.w.nowUs
	}
	l.downAt = max(l.downAt, l.w.nowUs+l.w.soon(l.delay))
	l.w.after(l.downAt-l.w.nowUs, func() {
		l.ended = true
		l.w.wake(l)
	})
}

// Close implements net.Conn. What was sent before still arrives, and ZooKeeper notices the end behind it.
func (l *line) Close() error {
	if l.closed {
		return net.ErrClosed
	}
	l.closed = true
	l.w.wake(l)
	l.upAt = max(l.upAt, l.w.nowUs+l.w.soon(l.delay))
	l.w.after(l.upAt-l.w.nowUs, func() {
		if h := l.handler; h != nil {
			h.close()
		}
	})
	return nil
}

// SetReadDeadline implements net.Conn.
func (l *line) SetReadDeadline(t time.Time) error {
	if l.closed {
		return net.ErrClosed
	}
	l.readBy = t
	return nil
}

// SetDeadline implements net.Conn.
func (l *line) SetDeadline(t time.Time) error { return l.SetReadDeadline(t) }

// SetWriteDeadline implements net.Conn: nobody waits to write.
func (l *line) SetWriteDeadline(time.Time) error { return nil }

// LocalAddr implements net.Conn.
func (l *line) LocalAddr() net.Addr { return &net.TCPAddr{} }

// RemoteAddr implements net.Conn.
func (l *line) RemoteAddr() net.Addr { return &net.TCPAddr{} }

var _ net.Conn = (*line)(nil)
