package ark_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/vfs/vfstest"
)

func TestFileUsesAllDisks(t *testing.T) {
	const disks = 3
	withSlowCluster(t, "new", disks, func(c *slowCluster) {
		c.startAll()
		c.awaitHealthy()
		c.must(c.client.WriteFile(c.Context(), "/f", some(1, 2*disks*slowChunk)))
		for i, s := range c.Servers {
			for k, d := range s.Storage().Stats().Disks {
				if d.WrittenBytes == 0 {
					c.Errorf("disk %d of server %d has no chunk", k, i+1)
				}
			}
		}
	})
}

func TestAllReplicasSendForHealing(t *testing.T) {
	withThreeCopies := func(cfg *server.Config) { cfg.Copies, cfg.Env.ChainsPerDisk = 3, 12 }
	inMemoryWith(t, 4, withThreeCopies, func(t *testing.T, m *memoryCluster) {
		c, _ := m.client()
		for i := 1; i < 4; i++ { // server 1 is then the head of all its chains, and server 4 the tail
			m.Stop(i)
			m.Start(i)
			time.Sleep(time.Second)
			m.awaitWhole(c)
		}
		data := some(1, 300*smallChunk)
		m.must(c.WriteFile(m.ctx, "/f", data))
		lost := m.Servers[1].Storage().Stats().Disks[0].Stored.Bytes
		m.Stop(1)
		_, err := c.Admin().Configure(m.ctx, ark.Change{HealAfter: time.Second})
		m.must(err)
		awaitStatus(t, c, "it is healed", func(s *ark.Status) bool { return s.Servers[1].Disks[0].Lost && isWhole(s) })
		if sent := m.Servers[0].Storage().Stats().Disks[0].MovedBytes; sent < lost/10 {
			t.Errorf("the head has sent %d of %d bytes", sent, lost)
		}
		m.Stop(3)
		m.has(c, "/f", data)
	})
}

func TestMoveRateIsForEachDiskUnlessItIsSet(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		c, _ := m.client()
		for _, change := range []ark.Change{{}, {MoveRate: 100 << 20}, {DefaultMoveRate: true}} {
			e, err := c.Admin().Configure(m.ctx, change)
			if m.must(err); e.Settings.MoveRate != 100<<20 || e.Settings.MoveRatePerDisk != (change.MoveRate == 0) {
				t.Errorf("after %+v: %+v", change, e.Settings)
			}
		}
	})
}

// mounted returns a function that writes a file as a mount does.
func (m *memoryCluster) mounted() func(name string, data []byte) {
	core, err := client.Dial(m.ctx, client.Config{Servers: m.Addrs(), Dial: m.connect})
	m.must(err)
	m.Cleanup(func() { core.Close() })
	cache := filecache.New(core, filecache.Config{Dirty: 64 << 20, Logger: slog.New(slog.DiscardHandler)})
	return func(name string, data []byte) {
		create := &wire.Command{Op: wire.OpCreateAt, Dir: namespace.Root, Name: name, Node: &wire.Node{}}
		create.Flags = wire.Opens
		h, _, err := cache.Create(m.ctx, create, filecache.Access{Writes: true})
		m.must(err)
		defer h.Close()
		m.must(h.Write(m.ctx, data, 0))
		m.must(h.Sync(m.ctx))
	}
}

func withRoomForInlineData(cfg *server.Config) {
	cfg.Copies = 1
	cfg.Env.FS("").(*vfstest.Mem).SetCapacity(4 << 30)
}

func TestInlineSize(t *testing.T) {
	inMemoryWith(t, 2, withRoomForInlineData, func(t *testing.T, m *memoryCluster) {
		c, _ := m.client()
		write, sizes := m.mounted(), []int{100, 5000}
		configure := func(change ark.Change, want int64) {
			t.Helper()
			e, err := c.Admin().Configure(m.ctx, change)
			m.must(err)
			if e.Settings.InlineSize != want || e.Settings.DefaultInlineSize != (change.InlineSize == nil) {
				t.Errorf("%+v, want an inline size of %d", e.Settings, want)
			}
			time.Sleep(time.Second) // for the routing update
		}
		inline := func(want int64) {
			t.Helper()
			s, err := c.Status(m.ctx)
			if m.must(err); s.InlineBytes != want {
				t.Errorf("%d bytes are inline, want %d", s.InlineBytes, want)
			}
		}
		time.Sleep(time.Second)
		var names []string
		for i, step := range []struct {
			size         *int64
			limit, total int64
		}{{nil, 0, 0}, {new(int64(16 << 10)), 16 << 10, 5100}, {new(int64(1000)), 1000, 5200}, {new(int64), 0, 5200}} {
			configure(ark.Change{InlineSize: step.size}, step.limit)
			for _, size := range sizes {
				names = append(names, fmt.Sprint(i, "-", size))
				write(names[len(names)-1], some(size, size))
			}
			inline(step.total)
		}
		m.must(c.MkdirAll(m.ctx, "/a/b", 0o755))
		m.must(c.Rename(m.ctx, "/1-5000", "/a/b/f"))
		m.must(c.Link(m.ctx, "/a/b/f", "/1-5000"))
		before, err := c.Stat(m.ctx, "/1-5000")
		m.must(err)
		move := func(want ark.MovedFiles) {
			t.Helper()
			if got, err := c.Admin().MoveSmallFiles(m.ctx); err != nil || got != want {
				t.Errorf("moved %+v, %v; want %+v", got, err, want)
			}
		}
		configure(ark.Change{InlineSize: new(int64(100))}, 100)
		move(ark.MovedFiles{Files: 1, Bytes: 5000, InlineSize: 100})
		configure(ark.Change{DefaultInlineSize: true}, 0)
		move(ark.MovedFiles{Files: 2, Bytes: 200})
		inline(0)
		for i, name := range names {
			m.has(c, "/"+name, some(sizes[i%2], sizes[i%2]))
		}
		if after, err := c.Stat(m.ctx, "/1-5000"); err != nil || !after.ModTime().Equal(before.ModTime()) {
			t.Errorf("the move has changed the time of a file: %v", err)
		}
		for _, size := range []int64{-1, 16<<10 + 1} {
			if _, err := c.Admin().Configure(m.ctx, ark.Change{InlineSize: &size}); err == nil {
				t.Errorf("an inline size of %d was accepted", size)
			}
		}
	})
}

// tapServers passes the servers' own requests through a tap.
func tapServers(tp *tap) func(*server.Config) {
	return func(cfg *server.Config) {
		dial := cfg.Env.Dial
		cfg.Env.ChainsPerDisk, cfg.Env.Dial = 24, func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := dial(ctx, addr)
			if err != nil {
				return nil, err
			}
			here, there := net.Pipe()
			go tp.run(addr, there, conn)
			return here, nil
		}
	}
}

func TestOperatorDoesNotWaitForABackgroundCheck(t *testing.T) {
	var listing atomic.Bool
	tp := &tap{before: func(k wire.Kind) {
		if k == wire.KindList && !listing.Swap(true) {
			time.Sleep(2 * time.Second)
		}
	}}
	inMemoryWith(t, 1, tapServers(tp), func(t *testing.T, m *memoryCluster) {
		defer time.Sleep(time.Minute)
		c, _ := m.client()
		for !listing.Load() {
			time.Sleep(10 * time.Millisecond)
		}
		began := time.Now()
		if _, err := c.Promote(m.ctx, ark.PromoteOptions{}); err != nil || time.Since(began) > 100*time.Millisecond {
			t.Errorf("promote has taken %v: %v", time.Since(began), err)
		}
		awaitStatus(t, c, "the check is repeated", func(s *ark.Status) bool { return !s.LastCheck.Finished.IsZero() })
	})
}

func TestDeletionAsksOnlyTheChainsOfAFile(t *testing.T) {
	tp := &tap{}
	inMemoryWith(t, 1, tapServers(tp), func(t *testing.T, m *memoryCluster) {
		c, _ := m.client()
		m.mounted()("f", some(1, 3*smallChunk))
		time.Sleep(time.Second) // the writer's close is sent later
		m.must(c.Truncate(m.ctx, "/f", 1))
		m.must(c.Remove(m.ctx, "/f"))
		m.awaitFiles(c, 1)
		stored := m.Servers[0].Storage().Stats().Disks[0].Stored.Bytes
		r, err := c.Check(m.ctx, ark.CheckOptions{})
		if n := total(tp.take()[wire.KindPurge]); err != nil || n != 3 || stored+r.OrphanedChunks > 0 {
			t.Errorf("%d chains were asked, and %d bytes are left: %+v, %v", n, stored, r, err)
		}
	})
}

func TestStreamsGrowWithinTheBudget(t *testing.T) {
	const chunks = 150
	large := func(cfg *server.Config) { cfg.Env.ChunkBytes = 1 << 20 }
	inMemoryWith(t, 1, large, func(t *testing.T, m *memoryCluster) {
		defer time.Sleep(time.Minute)
		m.network.BytesPerSecond, m.network.Latency = 1<<30, 10*time.Millisecond
		c, err := dialAsRoot(m.ctx, ark.Config{Servers: m.Addrs(), Dial: m.network.DialSlow})
		m.must(err)
		defer c.Close()
		data := bytes.Repeat(some(1, 1<<20), chunks)
		var borrowed []int64
		sample := funcWriter(func() { borrowed = append(borrowed, c.StreamBytes()) })
		_, err = c.Put(m.ctx, "/f", io.TeeReader(bytes.NewReader(data), sample))
		if m.must(err); slices.Max(borrowed) == 0 || c.StreamBytes() != 0 {
			t.Errorf("the writer has borrowed up to %d bytes, and kept %d", slices.Max(borrowed), c.StreamBytes())
		}
		f := m.open(c, "/f", 0)
		got := make([]byte, len(data)/2)
		_, err = io.ReadFull(f, got)
		during := c.StreamBytes()
		if m.must(f.Close()); err != nil || !bytes.Equal(got, data[:len(got)]) || during == 0 || c.StreamBytes() != 0 {
			t.Errorf("the reader has borrowed %d bytes, and kept %d: %v", during, c.StreamBytes(), err)
		}
	})
}

type funcWriter func()

func (f funcWriter) Write(p []byte) (int, error) {
	f()
	return len(p), nil
}
