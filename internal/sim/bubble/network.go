package bubble

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// ClientHost is the machine of all clients. Servers run on the host that has their ID.
const ClientHost = 0

// Network is TCP in memory. A route is the connections that one host opens to another, so blocking a single route is
// a one-way firewall rule.
type Network struct {
	latency time.Duration // constant

	mu        sync.Mutex // guards the rest, and all endpoints, listeners and conns
	listeners map[string]*listener
	conns     []*conn
	sent      int                                       // segments since the last step
	blocked   [MaxHosts + 1][MaxHosts + 1]int           // number of faults that block the route
	delay     [MaxHosts + 1]time.Duration               // added to all that the host sends or receives
	slow      [MaxHosts + 1][MaxHosts + 1]time.Duration // added to each direction of the route
	dark      [MaxHosts + 1]bool                        // without power: not even resets are sent
	firewalls []*func(from, to uint16, port int) bool
}

// Endpoint owns the sockets of one process.
type Endpoint struct {
	net     *Network
	host    uint16
	process any
	closed  bool
}

// NewNetwork returns a network with a one-way latency.
func NewNetwork(latency time.Duration) *Network {
	return &Network{latency: latency, listeners: map[string]*listener{}}
}

// Latency is the one-way latency without added delays.
func (n *Network) Latency() time.Duration { return n.latency }

// Endpoint returns the sockets of a new process on a host. PeerProcess returns process, which may be nil.
func (n *Network) Endpoint(host uint16, process any) *Endpoint {
	return &Endpoint{net: n, host: host, process: process}
}

// PeerProcess is the process at the other end of a connection.
func PeerProcess(c net.Conn) any { return c.(*conn).peer.owner.process }

// PowerOff silences a host: not even resets are sent.
func (n *Network) PowerOff(host uint16) { n.change(func() { n.dark[host] = true }) }

// PowerOn undoes PowerOff.
func (n *Network) PowerOn(host uint16) { n.change(func() { n.dark[host] = false }) }

// Delay adds latency to all that a host sends or receives.
func (n *Network) Delay(host uint16, d time.Duration) (undo func()) {
	n.change(func() { n.delay[host] += d })
	return func() { n.change(func() { n.delay[host] -= d }) }
}

// SlowLinks adds to the round trip of all routes between servers for which match is true.
func (n *Network) SlowLinks(roundTrip time.Duration, match func(from, to uint16) bool) (undo func()) {
	add := func(d time.Duration) { eachRoute(match, func(from, to uint16) { n.slow[from][to] += d }) }
	n.change(func() { add(roundTrip / 2) })
	return func() { n.change(func() { add(-roundTrip / 2) }) }
}

// eachRoute calls do for the routes between servers for which match is true.
func eachRoute(match func(from, to uint16) bool, do func(from, to uint16)) {
	for from := uint16(1); from <= MaxHosts; from++ {
		for to := uint16(1); to <= MaxHosts; to++ {
			if match(from, to) {
				do(from, to)
			}
		}
	}
}

// change alters the routes and lets all readers look again.
func (n *Network) change(alter func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	alter()
	for _, c := range n.conns {
		c.signal()
	}
}

// Block stalls all routes between servers for which match is true.
func (n *Network) Block(match func(from, to uint16) bool) (undo func()) {
	add := func(delta int) { eachRoute(match, func(from, to uint16) { n.blocked[from][to] += delta }) }
	n.change(func() { add(1) })
	return func() { n.change(func() { add(-1) }) }
}

// BlockPorts stalls the connections between two hosts for which match is true, also those of clients.
func (n *Network) BlockPorts(match func(from, to uint16, port int) bool) (undo func()) {
	n.change(func() { n.firewalls = append(n.firewalls, &match) })
	return func() {
		n.change(func() {
			n.firewalls = slices.DeleteFunc(n.firewalls,
				func(f *func(uint16, uint16, int) bool) bool { return f == &match })
		})
	}
}

// Isolate separates some servers from the others. Clients still reach all.
func (n *Network) Isolate(ids ...uint16) (undo func()) {
	return n.Block(func(from, to uint16) bool { return slices.Contains(ids, from) != slices.Contains(ids, to) })
}

// Reset breaks all connections of a host, and drops what is in flight.
func (n *Network) Reset(host uint16) {
	n.change(func() {
		for _, c := range n.conns {
			if c.from == host || c.to == host {
				c.failLocked(syscall.ECONNRESET)
			}
		}
	})
}

// DropInFlight loses what is in flight on the routes from other servers to a host. The connections stay open.
func (n *Network) DropInFlight(host uint16) {
	n.change(func() {
		for _, c := range n.conns {
			if c.to == host && c.from != ClientHost {
				c.in = nil
			}
		}
	})
}

func (n *Network) stalledLocked(from, to uint16, port int) bool {
	for _, blocks := range n.firewalls {
		if from != to && (*blocks)(from, to, port) {
			return true
		}
	}
	return n.blocked[from][to] > 0 || n.dark[from] || n.dark[to]
}

// Expire times out stalled connections and forgets closed ones. It is called every StepEvery, and returns how many
// segments were sent since.
func (n *Network) Expire() (sent int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.conns {
		// A closed end must not lose its end of stream: no reset would follow.
		if c.err != nil || !n.stalledLocked(c.from, c.to, c.port) {
			c.stalled = 0
			continue
		}
		c.stalled += StepEvery
		unacked := len(c.peer.in) > 0 && time.Since(c.peer.in[0].due) > unackedTimeout
		if unacked || c.stalled > KeepAliveTimeout {
			c.peer.in = nil
			c.failLocked(syscall.ETIMEDOUT)
		}
	}
	n.conns = slices.DeleteFunc(n.conns, func(c *conn) bool { return c.err != nil })
	sent, n.sent = n.sent, 0
	return sent
}

// Dial connects to a listener. On a stalled route it waits, as a lost SYN does.
func (e *Endpoint) Dial(ctx context.Context, addr string) (net.Conn, error) {
	for pause := e.handshake(addr); Sleep(ctx, pause); pause = time.Second {
		if c, err := e.connect(addr); c != nil || err != nil {
			return c, err
		}
	}
	return nil, ctx.Err()
}

// handshake is how long it takes to open a connection.
func (e *Endpoint) handshake(addr string) time.Duration {
	n := e.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if l := n.listeners[addr]; l != nil {
		return n.latency + 2*n.slow[e.host][l.owner.host]
	}
	return n.latency
}

// connect returns neither a connection nor an error while the route is stalled.
func (e *Endpoint) connect(addr string) (net.Conn, error) {
	n := e.net
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[addr]
	if l != nil && n.stalledLocked(e.host, l.owner.host, l.port) {
		return nil, nil
	}
	if e.closed || l == nil || l.closed || l.owner.closed {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	near, far := newConnPair(e, l.owner)
	near.port, far.port = l.port, l.port
	n.conns = append(n.conns, near, far)
	l.backlog = append(l.backlog, far)
	l.ready.Signal()
	return near, nil
}

// Close does what the kernel does when a process dies.
func (e *Endpoint) Close() {
	e.net.change(func() {
		e.closed = true
		for _, c := range e.net.conns {
			if c.owner == e {
				c.failLocked(net.ErrClosed)
			}
		}
	})
}

func (e *Endpoint) addr() *net.TCPAddr {
	return &net.TCPAddr{IP: net.IPv4(192, 0, 2, byte(e.host)), Port: 1}
}

type listener struct {
	owner   *Endpoint
	port    int
	ready   *sync.Cond
	backlog []*conn
	closed  bool
}

// Listen takes over an address.
func (e *Endpoint) Listen(addr string) net.Listener {
	l := &listener{owner: e, ready: sync.NewCond(&e.net.mu)}
	l.port, _ = strconv.Atoi(addr[strings.LastIndex(addr, ":")+1:]) // 0 for an address without one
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
	unaccepted := l.backlog
	l.closed, l.backlog = true, nil
	l.ready.Broadcast()
	l.ready.L.Unlock()
	for _, c := range unaccepted { // as the kernel does
		c.Close()
	}
	return nil
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return &net.TCPAddr{IP: l.owner.addr().IP, Port: l.port} }

// Sleep reports whether d has passed before ctx ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}
