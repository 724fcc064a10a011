package ark_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/virtualtime"
)

const (
	valueBytes = 1000
	// useReported is longer than a client takes to report a read. The tests that wait for it run in virtual time.
	useReported = 10 * time.Second
)

// cacheTest is a server with a trash, and a cache /cache.
type cacheTest struct {
	*memoryCluster
	c *ark.Client
}

func withCache(t *testing.T, limits ark.Cache, test func(*cacheTest)) {
	t.Parallel()
	withTrash(t, func(m *memoryCluster, c *ark.Client) {
		limits.Path = "/cache"
		m.must(c.Mkdir(m.ctx, "/cache", 0o755))
		m.must(c.Caches().Set(m.ctx, limits, false))
		test(&cacheTest{m, c})
	})
}

// put writes values to the cache, each at a later time.
func (k *cacheTest) put(names ...string) {
	k.Helper()
	for _, name := range names {
		time.Sleep(time.Second)
		k.must(k.c.WriteFile(k.ctx, "/cache/"+name, some(1, valueBytes)))
	}
}

// keeps waits until the cache has exactly some entries.
func (k *cacheTest) keeps(want ...string) {
	k.Helper()
	poll.NoError(k, "the cache has evicted its files", func() error {
		got, err := fs.Glob(k.c.FS("/cache"), "*")
		return poll.Expect(err == nil && slices.Equal(got, want), "it has %q, want %q: %v", got, want, err)
	})
}

// awaitStored waits until each running server has so many bytes in chunks.
func (m *memoryCluster) awaitStored(c *ark.Client, bytes int64) {
	m.Helper()
	awaitStatus(m, c, fmt.Sprint("each disk has ", bytes, " bytes"), func(s *ark.Status) bool {
		return !slices.ContainsFunc(s.Servers, func(one ark.ServerStatus) bool {
			return m.Servers[one.ID-1] != nil && one.Disks[0].StoredBytes != bytes
		})
	})
}

func TestCacheEvictsTheLeastRecentlyUsed(t *testing.T) {
	const name = "/cache/a"
	for use, do := range map[string]func(*cacheTest, *ark.Client){
		"read":   func(k *cacheTest, c *ark.Client) { k.has(c, name, some(1, valueBytes)) },
		"open":   func(k *cacheTest, c *ark.Client) { k.must(k.open(c, name, os.O_RDONLY).Close()) },
		"edit":   func(k *cacheTest, c *ark.Client) { k.must(k.open(c, name, os.O_RDWR).Close()) },
		"touch":  func(k *cacheTest, c *ark.Client) { k.must(c.Chtimes(k.ctx, name, time.Now())) },
		"change": func(k *cacheTest, c *ark.Client) { k.must(c.Truncate(k.ctx, name, valueBytes-1)) },
		"get": func(k *cacheTest, c *ark.Client) {
			k.must(c.GetValues(k.ctx, []ark.Value{{Name: name, Data: make([]byte, valueBytes)}}))
		},
		"read and exit": func(k *cacheTest, c *ark.Client) {
			k.has(c, name, some(1, valueBytes))
			k.must(c.Close())
		},
	} {
		t.Run(use, func(t *testing.T) {
			withCache(t, ark.Cache{MaxBytes: 3 * valueBytes}, func(k *cacheTest) {
				k.put("first", "a", "b", "c") // so that the leader has a list from before the use
				k.keeps("a", "b", "c")
				time.Sleep(time.Second)
				do(k, k.patientClient())
				_, err := k.c.HasValues(k.ctx, []string{"/cache/b"})
				k.must(err)
				time.Sleep(useReported)
				k.put("d")
				k.keeps("a", "c", "d")
				k.put("e", "f")
				k.keeps("d", "e", "f")
			})
		})
	}
}

func TestCacheExpiresFiles(t *testing.T) {
	withCache(t, ark.Cache{MaxAge: time.Minute}, func(k *cacheTest) {
		k.must(k.c.Mkdir(k.ctx, "/cache/sub", 0o755))
		k.put("idle", "read", "sub/idle")
		k.plant(k.c, "/outside")
		time.Sleep(40 * time.Second)
		k.lists(k.c, "/cache", "idle", "read", "sub")
		k.has(k.c, "/cache/read", some(1, valueBytes))
		time.Sleep(40 * time.Second)
		k.lists(k.c, "/cache", "read", "sub")
		k.lists(k.c, "/cache/sub")
		k.keeps("sub")
		k.lists(k.c, "/", "cache", "outside")
	})
}

func TestCacheSparesOpenFilesSnapshotsAndOtherLinks(t *testing.T) {
	withCache(t, ark.Cache{MaxBytes: 100 * valueBytes}, func(k *cacheTest) {
		k.put("linked", "read", "written", "plain")
		k.must(k.c.Link(k.ctx, "/cache/linked", "/outside"))
		_, err := k.c.Snapshots().Create(k.ctx, "/cache", "/cache/snapshot")
		k.must(err)
		other := k.patientClient()
		reader, writer := k.open(other, "/cache/read", os.O_RDONLY), k.open(other, "/cache/written", os.O_WRONLY)
		time.Sleep(useReported)
		k.must(k.c.Caches().Set(k.ctx, ark.Cache{Path: "/cache", MaxBytes: 1}, false))
		time.Sleep(3 * keepRemoved)
		k.lists(k.c, "/cache", "read", "snapshot", "written")
		k.must(errors.Join(reader.Close(), writer.Close()))
		k.keeps("snapshot")
		time.Sleep(3 * keepRemoved)
		for _, name := range []string{"/outside", "/cache/snapshot/plain", "/cache/snapshot/written"} {
			k.has(k.c, name, some(1, valueBytes))
		}
	})
}

// A file that has left a cache must be safe, although the leader still has it in its list.
func TestFileThatLeavesACacheStays(t *testing.T) {
	withCache(t, ark.Cache{MaxBytes: 3 * valueBytes}, func(k *cacheTest) {
		k.must(k.c.Mkdir(k.ctx, "/cache/sub", 0o755))
		k.put("first", "sub/a", "b", "c")
		k.keeps("b", "c", "sub")
		k.must(k.c.Rename(k.ctx, "/cache/sub", "/sub"))
		k.must(k.c.Rename(k.ctx, "/cache/b", "/b"))
		k.put("d", "e", "f", "g")
		k.keeps("e", "f", "g")
		k.has(k.c, "/sub/a", some(1, valueBytes))
		k.has(k.c, "/b", some(1, valueBytes))
		k.remove(k.c, "/sub/a")
		k.restore(k.c, under("/sub/a"))
	})
}

func TestDirectoryWithFilesCannotEnterACache(t *testing.T) {
	withCache(t, ark.Cache{MaxBytes: 1 << 20}, func(k *cacheTest) {
		k.plant(k.c, "/tree/sub/f")
		k.must(k.c.Mkdir(k.ctx, "/empty", 0o755))
		k.must(k.c.Rename(k.ctx, "/empty", "/cache/dir"))
		k.fails(k.c.Rename(k.ctx, "/tree", "/cache/tree"), namespace.IntoCache)
		k.fails(k.c.Rename(k.ctx, "/tree/sub", "/cache/dir/sub"), namespace.IntoCache)
		k.must(k.c.Rename(k.ctx, "/tree/sub/f", "/cache/dir/f"))
		k.must(k.c.Rename(k.ctx, "/cache/dir", "/cache/published"))
		k.keeps("published")
	})
}

func TestCacheHasNoTrashUntilItIsOff(t *testing.T) {
	withCache(t, ark.Cache{MaxBytes: 2 * valueBytes}, func(k *cacheTest) {
		k.put("evicted", "removed", "replaced", "replaced")
		k.remove(k.c, "/cache/removed")
		k.plant(k.c, "/cache/tree/sub/f")
		k.must(k.c.RemoveAll(k.ctx, "/cache/tree"))
		k.keeps("replaced")
		k.awaitStored(k.c, valueBytes)
		if n := k.trashFiles(k.c); n != 0 {
			k.Errorf("the trash has %d files", n)
		}

		k.must(k.c.Caches().Set(k.ctx, ark.Cache{Path: "/cache"}, false))
		k.put("a", "b", "c")
		k.remove(k.c, "/cache/a")
		k.restore(k.c, under("/cache/a"))
		time.Sleep(useReported)
		k.lists(k.c, "/cache", "a", "b", "c", "replaced")
		if all, err := k.c.Caches().All(k.ctx); err != nil || len(all) != 0 {
			k.Errorf("%+v, %v", all, err)
		}
	})
}

func TestNameOutsideACacheHasTheTrash(t *testing.T) {
	withCache(t, ark.Cache{MaxAge: time.Minute}, func(k *cacheTest) {
		k.plant(k.c, "/data")
		k.must(k.c.Link(k.ctx, "/data", "/cache/link"))
		k.remove(k.c, "/data")
		time.Sleep(time.Minute)
		k.keeps()
		time.Sleep(3 * keepRemoved)
		k.restore(k.c, under("/data"))
		k.has(k.c, "/data", []byte("/data"))
	})
}

func TestMarkingACache(t *testing.T) {
	withCache(t, ark.Cache{MaxAge: time.Hour}, func(k *cacheTest) {
		caches, data := k.c.Caches(), ark.Cache{Path: "/data", MaxBytes: 1}
		k.plant(k.c, "/data/sub/f")
		if err := caches.Set(k.ctx, data, false); !errors.As(err, new(*ark.RefusedError)) {
			k.Errorf("without consent: %v", err)
		}
		k.fails(k.clientOf(unixmode.User{UID: 54321}).Caches().Set(k.ctx, data, true), fs.ErrPermission)
		k.fails(caches.Set(k.ctx, ark.Cache{Path: "/data", MaxBytes: -1}, true), fs.ErrInvalid)
		k.fails(caches.Set(k.ctx, ark.Cache{Path: "/data", MaxAge: -time.Second}, true), fs.ErrInvalid)
		k.fails(caches.Set(k.ctx, ark.Cache{Path: "/none", MaxBytes: 1}, true), fs.ErrNotExist)
		time.Sleep(useReported)
		k.lists(k.c, "/data/sub", "f")
		k.must(caches.Set(k.ctx, data, true))
		k.awaitStored(k.c, 0)

		k.must(k.c.Mkdir(k.ctx, "/cache/inner", 0o755))
		inner := ark.Cache{Path: "/cache/inner", MaxBytes: valueBytes}
		k.must(caches.Set(k.ctx, inner, false))
		k.put("inner/f")
		_, err := k.c.Quotas().Set(k.ctx, "/cache", ark.Limits{Files: new(int64(0))}) // which must keep the mark
		k.must(err)
		inner.Bytes, inner.Files, data.Files = valueBytes, 1, 1
		outer := ark.Cache{Path: "/cache", MaxAge: time.Hour, Bytes: valueBytes, Files: 2}
		if all, err := caches.All(k.ctx); err != nil || !reflect.DeepEqual(all, []ark.Cache{outer, inner, data}) {
			k.Errorf("all: %+v, %v", all, err)
		}
		if all, err := caches.Of(k.ctx, "/cache/inner"); err != nil || !slices.Equal(all, []ark.Cache{inner, outer}) {
			k.Errorf("above a directory: %+v, %v", all, err)
		}
		if all, err := k.c.Quotas().All(k.ctx); err != nil || len(all) != 0 {
			k.Errorf("quotas: %+v, %v", all, err)
		}
	})
}

// A mark must not let a user delete files that the user could not remove.
func TestCacheOfAnOwnerSparesOtherUsersFiles(t *testing.T) {
	withCache(t, ark.Cache{MaxAge: time.Hour}, func(k *cacheTest) {
		const uid = 54321
		k.plant(k.c, "/home/theirs/f")
		k.must(k.c.Chown(k.ctx, "/home", uid, uid))
		caches := k.clientOf(unixmode.User{UID: uid, GID: uid}).Caches()
		k.fails(caches.Set(k.ctx, ark.Cache{Path: "/home", MaxBytes: 1}, true), fs.ErrPermission)
		k.must(k.c.Chown(k.ctx, "/home/theirs", uid, uid))
		k.must(caches.Set(k.ctx, ark.Cache{Path: "/home", MaxBytes: 1}, true))
	})
}

const (
	turnoverCapacity = 64 // values
	turnoverValues   = 20 * turnoverCapacity
	turnoverBatch    = 8
	turnoverBytes    = smallChunk + 100
)

func TestCacheThroughTurnoversAndAFailover(t *testing.T) {
	t.Parallel()
	virtualtime.Test(t, func(t *testing.T) {
		m := &memoryCluster{ctx: t.Context()}
		config := func(cfg *server.Config) {
			cfg.Env.Dial, cfg.Env.ChunkBytes, cfg.Env.KeepRemoved = m.connect, smallChunk, keepRemoved
		}
		m.cluster = &cluster{t, arktest.Start(t, arktest.Options{Servers: 3, Network: &m.network, Config: config})}
		c := m.patientClient()
		m.awaitWhole(c)
		m.must(c.Mkdir(m.ctx, "/cache", 0o755))
		m.must(c.Caches().Set(m.ctx, ark.Cache{Path: "/cache", MaxBytes: turnoverCapacity * turnoverBytes}, false))
		var next, hits atomic.Int64
		var workers errgroup.Group
		for seed := range uint64(3) {
			worker := m.patientClient()
			workers.Go(func() error { return m.turnOver(worker, seed, &next, &hits) })
		}
		awaitStatus(m, c, "half is written", func(*ark.Status) bool { return next.Load() > turnoverValues/2 })
		leader := int(awaitStatus(m, c, "it responds", func(*ark.Status) bool { return true }).Leader - 1)
		m.down.Store(m.Addrs()[leader], true)
		m.Stop(leader)
		m.must(workers.Wait())
		poll.NoError(m, "the cache is exactly full", func() error {
			all, err := c.Caches().All(m.ctx)
			return poll.Expect(err == nil && all[0].Files == turnoverCapacity, "%+v, %v", all, err)
		})
		m.awaitStored(c, turnoverCapacity*turnoverBytes)
		if hits.Load() < turnoverValues/4 {
			t.Errorf("only %d reads have found their value", hits.Load())
		}
	})
}

// turnOver puts batches of new values, and gets recent ones, some of which are being written or evicted.
func (m *memoryCluster) turnOver(c *ark.Client, seed uint64, next, hits *atomic.Int64) error {
	r := rand.New(rand.NewPCG(seed, 1))
	for end := 0; end < turnoverValues; time.Sleep(50 * time.Millisecond) {
		end = int(next.Add(turnoverBatch))
		puts, gets, numbers := make([]ark.Value, turnoverBatch), make([]ark.Value, turnoverBatch), []int{}
		for i := range puts {
			puts[i] = ark.Value{Name: fmt.Sprint("/cache/", end-i), Data: some(end-i, turnoverBytes)}
			numbers = append(numbers, end+turnoverBatch-r.IntN(3*turnoverCapacity/2))
			gets[i] = ark.Value{Name: fmt.Sprint("/cache/", numbers[i]), Data: make([]byte, turnoverBytes)}
		}
		if err := errors.Join(c.PutValues(m.ctx, puts), c.GetValues(m.ctx, gets)); err != nil {
			return err
		}
		for i, v := range gets {
			if !v.Found {
				continue
			}
			if !bytes.Equal(v.Data[:v.N], some(numbers[i], turnoverBytes)) {
				return fmt.Errorf("%s has a wrong value of %d bytes", v.Name, v.N)
			}
			hits.Add(1)
		}
	}
	return nil
}
