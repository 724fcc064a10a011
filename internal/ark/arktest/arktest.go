// Package arktest runs Ark servers inside a test's process: on loopback ports and temporary directories, or on a
// network and disks in memory, which also work in a synctest bubble.
package arktest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

const (
	// MemoryAddr is the address of server 1 on a network in memory.
	MemoryAddr = "127.0.0.1:7400"
	// DiskBytes is the initial capacity of a disk in memory.
	DiskBytes = 1 << 30
)

func init() { buffer.Poison = true }

// Options describe a cluster. The zero value is one server on a loopback port, which logs nothing.
type Options struct {
	Servers int // default: 1
	Masters int // how many of them, the first ones, are metadata servers; default: all
	// Network, if set, connects the servers. Each then has one disk in memory, with two chains.
	Network *socktest.SlowNetwork
	// Config, if set, adjusts the configuration of each server.
	Config func(*server.Config)
	// StartTimeout is how long a server may take to join, before scaling. The default is that of package poll.
	StartTimeout time.Duration
}

// Cluster is a set of servers that stop when the test ends. Slices and methods index them by server ID minus 1.
// Only the test's goroutine may start and stop them.
type Cluster struct {
	Configs []server.Config  // a change takes effect at the server's next start
	Servers []*server.Server // nil while stopped
	Disks   []*vfstest.Mem   // only with Options.Network

	t            testing.TB
	startTimeout time.Duration
}

// Start starts a cluster, and returns when all servers have joined it. Its chains may not serve yet.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	c := New(t, o)
	c.StartAll()
	return c
}

// New configures a cluster without starting it.
func New(t testing.TB, o Options) *Cluster {
	t.Helper()
	n := max(1, o.Servers)
	c := &Cluster{Servers: make([]*server.Server, n), t: t}
	c.startTimeout = cmp.Or(poll.Scale(o.StartTimeout), poll.Timeout())
	masters := make(map[uint16]string)
	for i := range n {
		var cfg server.Config
		if o.Network == nil {
			cfg = server.Config{Dir: t.TempDir(), Addr: FreeAddr(t), Logger: slog.New(slog.DiscardHandler)}
		} else {
			var disk *vfstest.Mem
			cfg, disk = MemoryConfig(o.Network)
			cfg.Addr, c.Disks = fmt.Sprint("127.0.0.1:", 7400+10*i), append(c.Disks, disk)
		}
		cfg.ID, cfg.Masters = uint16(i+1), masters
		if o.Masters > 0 {
			cfg.Servers = n
		}
		if i < cmp.Or(o.Masters, n) {
			masters[cfg.ID], cfg.Addr = cfg.Addr, ""
		}
		c.Configs = append(c.Configs, cfg)
	}
	if o.Config != nil {
		for i := range c.Configs {
			o.Config(&c.Configs[i])
		}
	}
	t.Cleanup(c.StopAll)
	return c
}

// Addrs returns the addresses of the metadata servers, for clients.
func (c *Cluster) Addrs() []string { return slices.Sorted(maps.Values(c.Configs[0].Masters)) }

// Start starts some servers concurrently, and waits until they have joined.
func (c *Cluster) Start(indexes ...int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), c.startTimeout)
	defer cancel()
	errs := make([]error, len(c.Servers))
	var wg sync.WaitGroup
	for _, i := range indexes {
		wg.Go(func() {
			if c.Servers[i], errs[i] = StartServer(ctx, c.Configs[i]); errs[i] != nil {
				errs[i] = fmt.Errorf("start server %d: %w", i+1, errs[i])
			}
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		c.t.Fatal(err)
	}
}

// StartAll starts the metadata servers together, as they need a quorum, and then the others in order.
func (c *Cluster) StartAll() {
	c.t.Helper()
	var masters []int
	for i := range len(c.Configs[0].Masters) {
		masters = append(masters, i)
	}
	c.Start(masters...)
	for i := len(masters); i < len(c.Servers); i++ {
		c.Start(i)
	}
}

// Add starts another server, which only stores data, in a cluster on loopback ports. adjust may be nil.
func (c *Cluster) Add(adjust func(*server.Config)) {
	c.t.Helper()
	cfg := c.Configs[0]
	cfg.ID, cfg.Dir, cfg.Disks, cfg.Addr = uint16(len(c.Configs)+1), c.t.TempDir(), nil, FreeAddr(c.t)
	if adjust != nil {
		adjust(&cfg)
	}
	c.Configs, c.Servers = append(c.Configs, cfg), append(c.Servers, nil)
	c.Start(len(c.Servers) - 1)
}

// Stop stops a server, if it is running.
func (c *Cluster) Stop(i int) {
	c.t.Helper()
	if s := c.Servers[i]; s != nil {
		c.Servers[i] = nil
		if err := s.Close(); err != nil {
			c.t.Errorf("stop server %d: %v", i+1, err)
		}
	}
}

// StopAll stops all running servers.
func (c *Cluster) StopAll() {
	c.t.Helper()
	for i := range c.Servers {
		c.Stop(i)
	}
}

// MemoryConfig returns the configuration and the disk of a single server at MemoryAddr. Examples, which have no
// testing.TB, start it themselves.
func MemoryConfig(network *socktest.SlowNetwork) (server.Config, *vfstest.Mem) {
	disk := vfstest.NewMem(1)
	disk.SetCapacity(DiskBytes)
	return server.Config{
		ID: 1, Dir: "/s", Masters: map[uint16]string{1: MemoryAddr}, Logger: slog.New(slog.DiscardHandler),
		Env: server.Env{
			FS: func(string) vfs.FS { return disk }, Listen: network.Listen, Dial: network.Dial, ChainsPerDisk: 2,
		},
	}, disk
}

// FreeAddr returns a loopback address whose port and next port are free. Both are from the block that
// socktest.FreePort reserves for this process, so no other test takes them, even while the server is stopped.
func FreeAddr(t testing.TB) string {
	t.Helper()
	for last := 0; ; {
		port, err := socktest.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		if port == last+1 {
			return fmt.Sprint("127.0.0.1:", last)
		}
		last = port
	}
}

// StartServer opens a server, and returns once its disks have joined the cluster.
func StartServer(ctx context.Context, cfg server.Config) (*server.Server, error) {
	s, err := server.Open(cfg)
	if err != nil {
		return nil, err
	}
	if err := s.Join(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}
