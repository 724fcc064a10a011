package filecache

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"math"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
)

const chunk = 16 << 10

var (
	reads, writes, appends = Access{}, Access{Writes: true}, Access{Writes: true, Appends: true}
	roomy                  = Config{Dirty: 64 << 20, Ahead: 64 << 20}
)

// cluster is one server, on a disk and a network in memory, in virtual time.
type cluster struct {
	*testing.T
	*arktest.Cluster
	ctx     context.Context
	network socktest.SlowNetwork
}

func inMemory(t *testing.T, chunkBytes uint32, test func(*cluster), adjust ...func(*server.Config)) {
	virtualtime.Test(t, func(t *testing.T) {
		c := &cluster{T: t, ctx: t.Context()}
		c.Cluster = arktest.Start(t, arktest.Options{Network: &c.network, Config: func(cfg *server.Config) {
			cfg.Env.ChunkBytes = chunkBytes
			for _, f := range adjust {
				f(cfg)
			}
		}})
		test(c)
	})
}

func (c *cluster) must(err error) { c.Helper(); c.fails(err, nil) }

func (c *cluster) fails(err, want error) {
	c.Helper()
	if !errors.Is(err, want) {
		c.Fatalf("got %v, want %v", err, want)
	}
}

// cache returns that of a new client.
func (c *cluster) cache(cfg Config) *Cache {
	c.Helper()
	return c.cacheVia(c.network.Dial, cfg)
}

func (c *cluster) cacheVia(dial func(context.Context, string) (net.Conn, error), cfg Config) *Cache {
	c.Helper()
	one, err := client.Dial(c.ctx, client.Config{Servers: c.Addrs(), Dial: dial})
	c.must(err)
	c.Cleanup(func() { one.Close() })
	c.must(one.AwaitUsable(c.ctx))
	cfg.Logger = slog.New(slog.DiscardHandler)
	return New(one, cfg)
}

func (c *cluster) create(cache *Cache, name string) namespace.Inode {
	c.Helper()
	h, _, err := cache.Create(c.ctx, &wire.Command{Op: wire.OpCreateAt, Dir: namespace.Root, Name: name, Node: &wire.Node{}, Flags: wire.Opens}, writes)
	c.must(err)
	defer h.Close()
	return h.Attr().ID
}

func (c *cluster) open(cache *Cache, id namespace.Inode, how Access) *Handle {
	c.Helper()
	h, err := cache.Open(c.ctx, id, how)
	c.must(err)
	return h
}

// has opens a file and compares all of it.
func (c *cluster) has(cache *Cache, id namespace.Inode, want []byte) {
	c.Helper()
	h, got := c.open(cache, id, reads), make([]byte, len(want)+1)
	defer h.Close()
	if n, err := h.Read(c.ctx, got, 0); err != nil || !bytes.Equal(got[:n], want) {
		c.Fatalf("%d bytes differ from the expected %d: %v", n, len(want), err)
	}
}

// empty checks a cache whose handles are closed.
func (c *cluster) empty(cache *Cache) {
	c.Helper()
	synctest.Wait()
	poll.Options{Interval: tick}.Until(c, "no block is read ahead", func() bool { return cache.ahead.Load() == 0 })
	cache.mu.Lock()
	defer cache.mu.Unlock()
	counts := [...]int64{cache.dirty.Load(), cache.sending.Load(), cache.ahead.Load(), cache.streams.Load(), int64(len(cache.files)), int64(len(cache.handles))}
	if counts != [len(counts)]int64{} {
		c.Errorf("dirty, sending, read ahead, streams, files and handles: %v", counts)
	}
}

func some(seed, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(b)
	return b
}

func TestWriteBackWithoutSync(t *testing.T) {
	inMemory(t, chunk, func(c *cluster) {
		a, b := c.cache(roomy), c.cache(roomy)
		id := c.create(a, "f")
		h := c.open(a, id, appends)
		c.must(h.Append(c.ctx, []byte("idle")))
		c.has(b, id, nil)
		time.Sleep(idleAfter + 2*tick)
		c.has(b, id, []byte("idle"))
		for range (maxAge + 2*tick) / tick { // never idle
			c.must(h.Write(c.ctx, []byte("busy"), 0))
			time.Sleep(tick)
		}
		c.has(b, id, []byte("busy"))

		c.must(h.Write(c.ctx, []byte("last"), 0))
		c.must(a.Close(c.ctx))
		c.fails(h.Write(c.ctx, []byte("late"), 0), ErrClosed)
		c.has(b, id, []byte("last"))
	})
}

func TestRefusedWrites(t *testing.T) {
	inMemory(t, chunk, func(c *cluster) {
		cache := c.cache(roomy)
		id := c.create(cache, "f")
		c.fails(c.open(cache, id, reads).Write(c.ctx, []byte{1}, 0), fs.ErrInvalid)
		h := c.open(cache, id, writes)
		for _, off := range []int64{-1, chunk << 32, math.MaxInt64} {
			c.fails(h.Write(c.ctx, []byte{1}, off), namespace.TooLarge)
		}
		_, err := cache.Open(c.ctx, namespace.Root, reads)
		c.fails(err, namespace.NotRegular)
	})
}

// TestSetTimeSurvivesWriteBack: rsync and cp -p set the time before they close the file.
func TestSetTimeSurvivesWriteBack(t *testing.T) {
	inMemory(t, chunk, func(c *cluster) {
		cache := c.cache(roomy)
		id := c.create(cache, "f")
		h := c.open(cache, id, writes)
		c.must(h.Write(c.ctx, []byte("data"), 0))
		_, err := cache.SetAttr(c.ctx, id, &namespace.Update{Modified: new(int64(7)), ModifiedNs: 8})
		c.must(err)
		h.Close()
		if a, err := cache.client.Stat(c.ctx, id); err != nil || a.Length != 4 || a.Modified != 7 || a.ModifiedNs != 8 {
			c.Errorf("%+v, %v", a, err)
		}
	})
}

func TestFailedWriteBack(t *testing.T) {
	inMemory(t, chunk, func(c *cluster) {
		cache := c.cache(roomy)
		id := c.create(cache, "f")
		h, other, reader := c.open(cache, id, writes), c.open(cache, id, writes), c.open(cache, id, reads)
		c.must(errors.Join(h.Write(c.ctx, []byte("kept"), 0), h.Sync(c.ctx)))
		c.Disks[0].SetCapacity(arktest.DiskBytes / 8) // less than the reserve
		time.Sleep(3 * time.Second)                   // the server notices
		c.must(h.Write(c.ctx, []byte("lost"), chunk))
		c.fails(h.Sync(c.ctx), client.ErrNoSpace)
		shell := c.open(cache, id, Access{Writes: true, Appends: true})
		c.fails(shell.Append(c.ctx, []byte("lost")), client.ErrNoSpace)
		shell.Close()

		c.Disks[0].SetCapacity(arktest.DiskBytes)
		time.Sleep(3 * time.Second)
		later := c.open(cache, id, writes)
		c.must(errors.Join(later.Write(c.ctx, []byte("!"), 4), later.Sync(c.ctx)))
		for _, err := range []error{
			h.Sync(c.ctx), other.Sync(c.ctx), reader.Sync(c.ctx), other.Write(c.ctx, []byte{1}, 0),
		} {
			c.fails(err, client.ErrNoSpace)
		}
		c.has(cache, id, []byte("kept!"))
		c.fails(cache.Close(c.ctx), client.ErrNoSpace)
		for _, h := range []*Handle{h, other, reader, later} {
			h.Close()
		}
		c.empty(cache)
	})
}

// A small file needs no disk, so its success does not show that there is space again.
func TestWriteFailsAfterASmallFileOnAFullDisk(t *testing.T) {
	inMemory(t, 4*chunk, func(c *cluster) {
		cache, large := c.cache(roomy), make([]byte, 2*chunk)
		first, small, last := c.create(cache, "first"), c.create(cache, "small"), c.create(cache, "last")
		write := func(id namespace.Inode, data []byte) (written, synced error) {
			h := c.open(cache, id, writes)
			defer h.Close()
			return h.Write(c.ctx, data, 0), h.Sync(c.ctx)
		}
		c.Disks[0].SetCapacity(arktest.DiskBytes / 8) // less than the reserve
		time.Sleep(3 * time.Second)                   // the server notices
		c.fails(errors.Join(write(first, large)), client.ErrNoSpace)
		c.must(errors.Join(write(small, []byte("inline"))))
		written, _ := write(last, large)
		c.fails(written, client.ErrNoSpace)
	}, withRoomyMetadata)
}

func withRoomyMetadata(cfg *server.Config) {
	disk := roomyMetadata{cfg.Env.FS(cfg.Dir)}
	cfg.Env.FS = func(string) vfs.FS { return disk }
}

// roomyMetadata is a disk on which the metadata always has room for inline data.
type roomyMetadata struct{ vfs.FS }

func (d roomyMetadata) Free(dir string) (uint64, error) {
	if strings.HasSuffix(dir, server.MasterDirName) {
		return 1 << 40, nil
	}
	return d.FS.Free(dir)
}

// Each process that has inherited a descriptor syncs it when it exits.
func TestSyncsTimeOutTogether(t *testing.T) {
	inMemory(t, chunk, func(c *cluster) {
		cache := c.cache(roomy)
		h := c.open(cache, c.create(cache, "f"), writes)
		c.StopAll()
		c.must(h.Write(c.ctx, []byte("x"), 0))
		began, results := time.Now(), make(chan error)
		for range 4 {
			go func() { results <- h.Sync(c.ctx) }()
		}
		for range 4 {
			c.fails(<-results, client.ErrUnknown)
		}
		c.fails(h.Sync(c.ctx), client.ErrUnknown)
		if took := time.Since(began); took > 3*cache.client.Timeout()/2 {
			t.Errorf("they took %v of virtual time", took)
		}
	})
}

func TestLocksHandOverData(t *testing.T) {
	inMemory(t, chunk, func(c *cluster) {
		a, b := c.cache(roomy), c.cache(roomy)
		id := c.create(a, "f")
		first, second := c.open(a, id, writes), c.open(b, id, writes)
		lock, got := namespace.Lock{Owner: 1, End: math.MaxInt64, Mode: namespace.Exclusive}, make([]byte, 9)
		finds := func(h *Handle, want string) {
			c.Helper()
			if n, err := h.Read(c.ctx, got, 0); err != nil || string(got[:n]) != want {
				c.Fatalf("%q, %v; want %q", got[:n], err, want)
			}
		}
		c.must(errors.Join(first.Lock(c.ctx, lock), first.Write(c.ctx, []byte("a"), 0)))
		c.fails(second.Lock(c.ctx, lock), client.ErrLocked)
		stop := make(chan struct{})
		close(stop)
		c.fails(second.AwaitLock(c.ctx, lock, stop), context.Canceled)
		c.must(errors.Join(first.Unlock(c.ctx, client.LockOwner{ID: lock.Owner}.All()), second.AwaitLock(c.ctx, lock, nil), second.Lock(c.ctx, lock)))
		finds(second, "a")

		c.must(second.Write(c.ctx, []byte("b"), 1))
		shared := lock
		shared.Mode = namespace.Shared
		c.must(errors.Join(second.Lock(c.ctx, shared), first.Lock(c.ctx, shared)))
		finds(first, "ab")

		stays := c.open(b, id, reads) // so the file is not released
		defer stays.Close()
		second.Close()
		c.must(first.Lock(c.ctx, lock))
	})
}

// TestConcurrentUse has writers with a range each in one file, and appenders on two clients in another.
func TestConcurrentUse(t *testing.T) {
	const workers, rounds, size = 4, 8, chunk * 3 / 4
	inMemory(t, chunk, func(c *cluster) {
		caches := []*Cache{c.cache(Config{Dirty: 2 * chunk}), c.cache(Config{Dirty: 2 * chunk})}
		file, log := c.create(caches[0], "file"), c.create(caches[0], "log")
		var all sync.WaitGroup
		var want []byte
		for who := range workers {
			want = append(want, some(who*rounds+rounds-1, size)...)
			all.Go(func() {
				for round := range rounds {
					h, err := caches[0].Open(c.ctx, file, writes)
					if err != nil {
						c.Error(err)
						return
					}
					data, got, off := some(who*rounds+round, size), make([]byte, size), int64(who*size)
					err = errors.Join(h.Write(c.ctx, data[size/2:], off+size/2), h.Write(c.ctx, data[:size/2], off))
					if _, readErr := h.Read(c.ctx, got, off); err != nil || readErr != nil || !bytes.Equal(got, data) {
						c.Errorf("worker %d, round %d does not read what it wrote: %v, %v", who, round, err, readErr)
					}
					h.Close()
				}
			})
			h := c.open(caches[who%2], log, appends)
			all.Go(func() {
				defer h.Close()
				for round := range rounds {
					if err := h.Append(c.ctx, bytes.Repeat([]byte{byte(who*rounds + round + 1)}, size)); err != nil {
						c.Error(err)
					}
				}
			})
		}
		all.Wait()
		c.has(caches[1], file, want)
		h, record, last := c.open(caches[1], log, reads), make([]byte, size), [workers]int{}
		for i := range int64(workers * rounds) {
			_, err := h.Read(c.ctx, record, i*size)
			who, round := max(0, int(record[0])-1)/rounds, (int(record[0])-1)%rounds
			if err != nil || round != last[who] || bytes.Count(record, record[:1]) != size || h.Attr().Length != workers*rounds*size {
				c.Fatalf("record %d is torn or out of order: round %d of worker %d: %v", i, round, who, err)
			}
			last[who]++
		}
		h.Close()
		c.empty(caches[0])
		c.empty(caches[1])
	})
}
