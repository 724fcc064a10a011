package arkfs

import (
	"bytes"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"gopherwood/internal/sim/bubble"
)

// gate is the sockets of a client that can be frozen, as by SIGSTOP or a network that holds packets back: nothing
// arrives meanwhile, and what the client has sent is delivered afterwards, even if it has closed the connection.
type gate struct {
	sockets *bubble.Endpoint

	mu      sync.Mutex
	thawed  chan struct{} // nil unless frozen
	delayed []func()

	unreachable atomic.Pointer[string] // the address of a server to which all that is sent is lost
}

// cutOff makes a server unreachable for this client alone, so that its chains keep their members.
func (g *gate) cutOff(addr string) { g.unreachable.Store(&addr) }

func (g *gate) reconnect() { g.unreachable.Store(nil) }

func (g *gate) freeze() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.thawed = make(chan struct{})
}

func (g *gate) thaw() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.thawed == nil {
		return
	}
	for _, send := range g.delayed {
		send()
	}
	close(g.thawed)
	g.thawed, g.delayed = nil, nil
}

// send calls do now, or when the gate thaws. do must not block.
func (g *gate) send(do func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.thawed == nil {
		do()
	} else {
		g.delayed = append(g.delayed, do)
	}
}

// pass waits while the gate is frozen. It returns false if cancel is closed first.
func (g *gate) pass(cancel <-chan struct{}) bool {
	g.mu.Lock()
	thawed := g.thawed
	g.mu.Unlock()
	if thawed == nil {
		return true
	}
	select {
	case <-thawed:
		return true
	case <-cancel:
		return false
	}
}

func (g *gate) dial(ctx context.Context, addr string) (net.Conn, error) {
	if !g.pass(ctx.Done()) {
		return nil, ctx.Err()
	}
	c, err := g.sockets.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return &gatedConn{Conn: c, gate: g, addr: addr, closed: make(chan struct{})}, nil
}

type gatedConn struct {
	net.Conn
	gate   *gate
	addr   string
	broken atomic.Bool // it has lost data, and delivers no more
	once   sync.Once
	closed chan struct{}
}

// Read implements net.Conn.
func (c *gatedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.gate.pass(c.closed) {
		return 0, net.ErrClosed
	}
	return n, err
}

// Write implements net.Conn. A broken connection shows in Read.
func (c *gatedConn) Write(b []byte) (int, error) {
	select {
	case <-c.closed:
		return 0, net.ErrClosed
	default:
	}
	if addr := c.gate.unreachable.Load(); addr != nil && *addr == c.addr {
		c.broken.Store(true)
		return len(b), nil
	}
	if c.broken.Load() {
		return 0, syscall.ECONNRESET
	}
	data := bytes.Clone(b)
	c.gate.send(func() { _, _ = c.Conn.Write(data) })
	return len(b), nil
}

// Close implements net.Conn.
func (c *gatedConn) Close() error {
	c.once.Do(func() {
		close(c.closed)
		_ = c.Conn.SetReadDeadline(time.Now()) // ends a Read
		c.gate.send(func() { _ = c.Conn.Close() })
	})
	return nil
}
