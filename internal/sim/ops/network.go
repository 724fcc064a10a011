package ops

import (
	"context"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"
)

// clientHost is the machine of all clients. Servers run on the host that has their ID.
const clientHost = 0

// network is TCP in memory. A route is the connections that one host opens to another, so blocking a single route is
// a one-way firewall rule.
type network struct {
	latency time.Duration // constant

	mu        sync.Mutex // guards the rest, and all endpoints, listeners and conns
	listeners map[string]*listener
	conns     []*conn
	sent      int                             // segments since the last step
	blocked   [maxHosts + 1][maxHosts + 1]int // number of faults that block the route
	delay     [maxHosts + 1]time.Duration     // added to all that the host sends or receives
	dark      [maxHosts + 1]bool              // without power: not even resets are sent
}

// endpoint owns the sockets of one process.
type endpoint struct {
	net     *network
	host    uint16
	process *process // nil for clients
	closed  bool
}

// change alters the routes and lets all readers look again.
func (n *network) change(alter func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	alter()
	for _, c := range n.conns {
		c.signal()
	}
}

// block stalls all routes between servers for which match is true.
func (n *network) block(match func(from, to uint16) bool) (undo func()) {
	add := func(delta int) {
		for from := uint16(1); from <= maxHosts; from++ {
			for to := uint16(1); to <= maxHosts; to++ {
				if match(from, to) {
					n.blocked[from][to] += delta
				}
			}
		}
	}
	n.change(func() { add(1) })
	return func() { n.change(func() { add(-1) }) }
}

// isolate separates some servers from the others. Clients still reach all.
func (n *network) isolate(ids ...uint16) (undo func()) {
	return n.block(func(from, to uint16) bool { return slices.Contains(ids, from) != slices.Contains(ids, to) })
}

// reset breaks all connections of a host, and drops what is in flight.
func (n *network) reset(host uint16) {
	n.change(func() {
		for _, c := range n.conns {
			if c.from == host || c.to == host {
				c.failLocked(syscall.ECONNRESET)
			}
		}
	})
}

func (n *network) stalledLocked(from, to uint16) bool {
	return n.blocked[from][to] > 0 || n.dark[from] || n.dark[to]
}

// expire times out stalled connections and forgets closed ones. It is called every stepEvery, and returns how many
// segments were sent since.
func (n *network) expire() (sent int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.conns {
		if !n.stalledLocked(c.from, c.to) {
			c.stalled = 0
			continue
		}
		c.stalled += stepEvery
		unacked := len(c.peer.in) > 0 && time.Since(c.peer.in[0].due) > unackedTimeout
		if unacked || c.stalled > keepAliveTimeout {
			c.peer.in = nil
			c.failLocked(syscall.ETIMEDOUT)
		}
	}
	n.conns = slices.DeleteFunc(n.conns, func(c *conn) bool { return c.err != nil })
	sent, n.sent = n.sent, 0
	return sent
}

// dial connects to a listener. On a stalled route it waits, as a lost SYN does.
func (e *endpoint) dial(ctx context.Context, addr string) (net.Conn, error) {
	for pause := e.net.latency; sleep(ctx, pause); pause = time.Second {
		if c, err := e.connect(addr); c != nil || err != nil {
			return c, err
		}
	}
	return nil, ctx.Err()
}

// connect returns neither a connection nor an error while the route is stalled.
func (e *endpoint) connect(addr string) (net.Conn, error) {
	n := e.net
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[addr]
	if l != nil && n.stalledLocked(e.host, l.owner.host) {
		return nil, nil
	}
	if e.closed || l == nil || l.closed || l.owner.closed {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	near, far := newConnPair(e, l.owner)
	n.conns = append(n.conns, near, far)
	l.backlog = append(l.backlog, far)
	l.ready.Signal()
	return near, nil
}

// close does what the kernel does when a process dies.
func (e *endpoint) close() {
	e.net.change(func() {
		e.closed = true
		for _, c := range e.net.conns {
			if c.owner == e {
				c.failLocked(net.ErrClosed)
			}
		}
	})
}

func (e *endpoint) addr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(192, 0, 2, byte(e.host)), Port: 1}
}

type listener struct {
	owner   *endpoint
	ready   *sync.Cond
	backlog []*conn
	closed  bool
}

func (e *endpoint) listen(addr string) net.Listener {
	l := &listener{owner: e, ready: sync.NewCond(&e.net.mu)}
	e.net.change(func() { e.net.listeners[addr] = l })
	return l
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	l.ready.L.Lock()
	defer l.ready.L.Unlock()
	for len(l.backlog) == 0 && !l.closed {
		l.ready.Wait()
	}
	if l.closed {
		return nil, net.ErrClosed
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.ready.L.Lock()
	defer l.ready.L.Unlock()
	l.closed = true
	l.ready.Broadcast()
	return nil
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return l.owner.addr() }

// sleep reports whether d has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}
