package replicatest

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/replica"
)

// Member is a running server: a *replica.Replica, a *service.Service, or a type of your own around one.
type Member interface {
	Status() replica.Status
	Close() error
}

// Cluster is a real ensemble in one test process, on loopback and in a temporary directory. Its servers have the IDs
// from 1. Call its methods from the test's goroutine; they end the test if they fail.
type Cluster[M Member] struct {
	t       testing.TB
	start   func(replica.Config, string) (M, error)
	dir     string
	peers   map[uint16]string
	clients []string
	running map[uint16]M

	mu       sync.Mutex
	isolated map[uint16]bool
	conns    map[*peerConn]struct{}
}

// NewCluster starts so many servers, waits for a leader, and stops them when the test ends. start is called for each
// start of a server, and has to use a new state machine. It gets the server's configuration, which it may complete, and
// a free loopback address for its clients, which is the same each time. Warnings and errors go to the test's log.
func NewCluster[M Member](t testing.TB, servers int, start func(cfg replica.Config, listen string) (M, error)) *Cluster[M] {
	t.Helper()
	c := &Cluster[M]{
		t: t, start: start, dir: t.TempDir(), peers: make(map[uint16]string), running: make(map[uint16]M),
		isolated: make(map[uint16]bool), conns: make(map[*peerConn]struct{}),
	}
	for id := range uint16(servers) {
		c.peers[id+1], c.clients = c.freeAddress(), append(c.clients, c.freeAddress())
	}
	t.Cleanup(func() { c.Stop(c.Running()...) })
	c.Start(slices.Sorted(maps.Keys(c.peers))...)
	c.Leader()
	return c
}

func (c *Cluster[M]) freeAddress() string {
	port, err := socktest.FreePort()
	if err != nil {
		c.t.Fatal(err)
	}
	return fmt.Sprint("127.0.0.1:", port)
}

// Addr returns a server's address for clients.
func (c *Cluster[M]) Addr(id uint16) string { return c.clients[id-1] }

// Addrs returns those of all servers.
func (c *Cluster[M]) Addrs() []string { return slices.Clone(c.clients) }

// Dir returns a server's data directory. While the server is stopped, a test may remove it, or restore a backup into it.
func (c *Cluster[M]) Dir(id uint16) string { return filepath.Join(c.dir, fmt.Sprint(id)) }

// Running returns the IDs of the servers that are not stopped, in order.
func (c *Cluster[M]) Running() []uint16 { return slices.Sorted(maps.Keys(c.running)) }

// Member returns a running server.
func (c *Cluster[M]) Member(id uint16) M {
	c.t.Helper()
	m, running := c.running[id]
	if !running {
		c.t.Fatalf("server %d is not running", id)
	}
	return m
}

// Leader waits until a server that is not isolated leads, and returns its ID.
func (c *Cluster[M]) Leader() (leader uint16) {
	c.t.Helper()
	poll.Until(c.t, "a server that is not isolated leads", func() bool {
		var newest uint64
		leader = 0
		for id, m := range c.running {
			l := m.Status().Leadership
			if c.isolated[id] || l.Term < newest {
				continue
			}
			if l.Mine {
				leader = id
			} else if l.Term > newest {
				leader = 0
			}
			newest = l.Term
		}
		return leader != 0
	})
	return leader
}

// Start starts stopped servers on their data, and does not wait for them to catch up.
func (c *Cluster[M]) Start(ids ...uint16) {
	c.t.Helper()
	for _, id := range ids {
		if _, running := c.running[id]; running || c.peers[id] == "" {
			c.t.Fatalf("server %d is running, or does not exist", id)
		}
		log := slog.New(slog.NewTextHandler(c.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
		m, err := c.start(replica.Config{
			Dir: c.Dir(id), ServerID: id, Peers: maps.Clone(c.peers), Logger: log.With("on", id),
			Dial: func(ctx context.Context, address string) (net.Conn, error) { return c.dial(ctx, id, address) },
		}, c.Addr(id))
		if err != nil {
			c.t.Fatalf("start server %d: %v", id, err)
		}
		c.running[id] = m
	}
}

// Stop closes servers at once, without handing over leadership.
func (c *Cluster[M]) Stop(ids ...uint16) {
	c.t.Helper()
	for _, id := range ids {
		if err := c.Member(id).Close(); err != nil {
			c.t.Errorf("stop server %d: %v", id, err)
		}
		delete(c.running, id)
	}
}

// Restart stops servers, and then starts them.
func (c *Cluster[M]) Restart(ids ...uint16) {
	c.t.Helper()
	c.Stop(ids...)
	c.Start(ids...)
}

// Isolate cuts each of the servers off from all others, until Heal. Clients still reach them.
func (c *Cluster[M]) Isolate(ids ...uint16) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		c.isolated[id] = true
	}
	for conn := range c.conns {
		if c.isolated[conn.from] || c.isolated[conn.to] {
			conn.Conn.Close()
		}
	}
}

// Heal lets all servers reach each other again.
func (c *Cluster[M]) Heal() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.isolated)
}

// peerConn is a connection between two servers.
type peerConn struct {
	net.Conn
	from, to uint16
	forget   func()
}

func (p *peerConn) Close() error {
	p.forget()
	return p.Conn.Close()
}

func (c *Cluster[M]) dial(ctx context.Context, from uint16, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	p := &peerConn{Conn: conn, from: from}
	for id, listed := range c.peers {
		if listed == address {
			p.to = id
		}
	}
	p.forget = func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.conns, p)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isolated[p.from] || c.isolated[p.to] {
		conn.Close()
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ENETUNREACH}
	}
	c.conns[p] = struct{}{}
	return p, nil
}
