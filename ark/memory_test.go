package ark_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/virtualtime"
)

const (
	smallChunk = 16 << 10
	// keepRemoved is longer than a reader takes to pin a file.
	keepRemoved = 7 * time.Second
)

// memoryCluster is a set of servers with small chunks, on disks and a network in memory, in virtual time.
type memoryCluster struct {
	*cluster
	ctx     context.Context
	network socktest.SlowNetwork
	down    sync.Map // addresses of the servers that are stopped
}

// inMemory runs a test with n servers.
func inMemory(t *testing.T, n int, test func(*testing.T, *memoryCluster)) {
	inMemoryWith(t, n, func(*server.Config) {}, test)
}

// inMemoryWith is inMemory with a change to each server's configuration.
func inMemoryWith(t *testing.T, n int, adjust func(*server.Config), test func(*testing.T, *memoryCluster)) {
	virtualtime.Test(t, func(t *testing.T) {
		m := &memoryCluster{ctx: t.Context()}
		config := func(cfg *server.Config) {
			cfg.Env.Dial = m.connect
			cfg.Env.ChunkBytes, cfg.Env.KeepRemoved, cfg.Env.Trash = smallChunk, keepRemoved, -1
			adjust(cfg)
		}
		options := arktest.Options{Servers: n, Masters: 1, Network: &m.network, Config: config}
		m.cluster = &cluster{t, arktest.Start(t, options)}
		c, _ := m.client()
		m.awaitWhole(c)
		m.must(c.Close())
		test(t, m)
	})
}

func (m *memoryCluster) connect(ctx context.Context, addr string) (net.Conn, error) {
	if _, down := m.down.Load(addr); down {
		return nil, syscall.ECONNREFUSED
	}
	return m.network.Dial(ctx, addr)
}

func (m *memoryCluster) awaitWhole(c *ark.Client) {
	m.Helper()
	awaitStatus(m, c, "all chains are whole", isWhole)
}

// link is the network of one client. What it loses ends the connection.
type link struct{ losesRequests, losesReplies atomic.Bool }

type linkConn struct {
	net.Conn
	*link
}

func (c linkConn) Write(p []byte) (int, error) {
	if c.losesRequests.Load() {
		return 0, errors.Join(syscall.ECONNRESET, c.Close())
	}
	return c.Conn.Write(p)
}

func (c linkConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.losesReplies.Load() {
		return 0, errors.Join(syscall.ECONNRESET, c.Close())
	}
	return n, err
}

// client connects with a timeout of 2 s.
func (m *memoryCluster) client() (*ark.Client, *link) {
	m.Helper()
	l := &link{}
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := m.connect(ctx, addr)
		if err != nil {
			return nil, err
		}
		return linkConn{conn, l}, nil
	}
	c, err := dialAsRoot(m.ctx, ark.Config{Servers: m.Addrs(), Dial: dial, Timeout: 2 * time.Second})
	m.must(err)
	m.Cleanup(func() { c.Close() })
	return c, l
}

func (m *memoryCluster) twoClients() (a, b *ark.Client) {
	a, _ = m.client()
	b, _ = m.client()
	return a, b
}

func (m *memoryCluster) open(c *ark.Client, name string, flag int) *ark.File {
	m.Helper()
	f, err := c.OpenFile(m.ctx, name, flag, 0o644)
	m.must(err)
	return f
}

func (m *memoryCluster) fails(err, want error) {
	m.Helper()
	if !errors.Is(err, want) {
		m.Fatalf("got %v, want %v", err, want)
	}
}

func (m *memoryCluster) has(c *ark.Client, name string, want []byte) {
	m.Helper()
	got, err := c.ReadFile(m.ctx, name)
	if err != nil || !bytes.Equal(got, want) {
		m.Fatalf("%s has %d bytes, which differ from the expected %d: %v", name, len(got), len(want), err)
	}
}

// ask returns what the metadata servers know of an inode.
func (m *memoryCluster) ask(q wire.Query) (namespace.Attr, namespace.Error) {
	m.Helper()
	known := routing.New(m.Addrs(), &wire.Dialer{Dial: m.connect})
	defer known.Close()
	var a wire.QueryResult
	q.POSIX = true
	q.POSIX = true
	m.must(known.Call(m.ctx, wire.KindQuery, &q, &a))
	return a.Attr, a.Error
}

// awaitFiles waits until so many inodes are left, with the root.
func (m *memoryCluster) awaitFiles(c *ark.Client, n uint64) {
	m.Helper()
	poll.Until(m, fmt.Sprint(n, " inodes are left"), func() bool {
		s, err := c.StatFS(m.ctx)
		return err == nil && s.Files == n
	})
}
