package bubble

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// conn is one end of a connection. Writes never block. All of it is guarded by Network.mu.
type conn struct {
	owner    *Endpoint
	peer     *conn
	from, to uint16 // the route: who dialled whom
	port     int    // that was dialled

	in       []segment
	err      error // why this end is closed
	deadline time.Time
	stalled  time.Duration
	ready    *sync.Cond
	timer    *time.Timer // signals ready
}

// segment is data in flight; without data it is the end of the stream.
type segment struct {
	due  time.Time
	data []byte
}

func newConnPair(from, to *Endpoint) (near, far *conn) {
	end := func(owner *Endpoint) *conn {
		c := &conn{owner: owner, from: from.host, to: to.host, ready: sync.NewCond(&owner.net.mu)}
		c.timer = time.AfterFunc(0, func() {
			c.ready.L.Lock()
			defer c.ready.L.Unlock()
			c.signal()
		})
		return c
	}
	near, far = end(from), end(to)
	near.peer, far.peer = far, near
	return near, far
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	c.ready.L.Lock()
	defer c.ready.L.Unlock()
	for c.err == nil {
		now, wake := time.Now(), c.deadline
		if !wake.IsZero() && !wake.After(now) {
			return 0, os.ErrDeadlineExceeded
		}
		if len(c.in) > 0 && !c.owner.net.stalledLocked(c.from, c.to, c.port) {
			due := c.in[0].due
			if !due.After(now) {
				return c.takeLocked(b)
			}
			if wake.IsZero() || due.Before(wake) {
				wake = due
			}
		}
		if !wake.IsZero() {
			c.timer.Reset(wake.Sub(now))
		}
		c.ready.Wait()
	}
	return 0, c.err
}

func (c *conn) takeLocked(b []byte) (int, error) {
	s := &c.in[0]
	if s.data == nil {
		return 0, io.EOF
	}
	n := copy(b, s.data)
	if s.data = s.data[n:]; len(s.data) == 0 {
		c.in = c.in[1:]
	}
	return n, nil
}

// Write implements net.Conn.
func (c *conn) Write(b []byte) (int, error) {
	c.ready.L.Lock()
	defer c.ready.L.Unlock()
	if c.err != nil || len(b) == 0 {
		return 0, c.err
	}
	c.sendLocked(bytes.Clone(b))
	return len(b), nil
}

func (c *conn) sendLocked(data []byte) {
	n := c.owner.net
	n.sent++
	latency := n.latency + n.delay[c.from] + n.delay[c.to] + n.slow[c.from][c.to]
	c.peer.in = append(c.peer.in, segment{time.Now().Add(latency), data})
	c.peer.signal()
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.ready.L.Lock()
	defer c.ready.L.Unlock()
	c.failLocked(net.ErrClosed)
	return nil
}

func (c *conn) failLocked(err error) {
	if c.err == nil {
		c.err = err
		c.timer.Stop()
		c.sendLocked(nil)
		c.signal()
	}
}

func (c *conn) signal() { c.ready.Broadcast() }

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.ready.L.Lock()
	defer c.ready.L.Unlock()
	c.deadline = t
	c.signal()
	return nil
}

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(time.Time) error { return nil }

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return c.owner.addr() }

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return c.peer.owner.addr() }
