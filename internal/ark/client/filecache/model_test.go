package filecache

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// model is what a file must have.
type model []byte

func (m *model) resize(n int) {
	*m = append((*m)[:min(n, len(*m))], make([]byte, max(0, n-len(*m)))...)
}

func (m *model) write(p []byte, off int) {
	m.resize(max(len(*m), off+len(p)))
	copy((*m)[off:], p)
}

func (m model) compare(c *cluster, h *Handle, off, n int, when string) {
	c.Helper()
	got, want := make([]byte, n), m[min(off, len(m)):min(off+n, len(m))]
	if n, err := h.Read(c.ctx, got, int64(off)); err != nil || !bytes.Equal(got[:n], want) || h.Attr().Length != int64(len(m)) {
		c.Fatalf("%s: %d bytes at %d of %d differ from the expected %d of %d: %v", when, n, off, h.Attr().Length, len(want), len(m), err)
	}
}

// TestModel has two clients take turns at a file, each with several handles, some of which stay open between its turns.
func TestModel(t *testing.T) {
	const budget, maxWrite = 6 * chunk, 2 * chunk
	inMemory(t, chunk, func(c *cluster) {
		caches := []*Cache{c.cache(Config{Dirty: budget}), c.cache(roomy)}
		for seed := range uint64(2) {
			r, id := rand.New(rand.NewPCG(seed, 0)), c.create(caches[0], fmt.Sprint(seed))
			var want model
			var open [2][]*Handle
			for round := range 6 {
				cache := caches[round%2]
				handles := append(open[round%2], c.open(cache, id, writes), c.open(cache, id, writes))
				reader, next := c.open(cache, id, reads), 0
				for step := range 30 {
					when, h := fmt.Sprintf("seed %d, turn %d, step %d", seed, round, step), handles[r.IntN(len(handles))]
					off := []int{next, r.IntN(8) * chunk, r.IntN(8 * chunk), r.IntN(8 * chunk)}[r.IntN(4)]
					data := some(r.Int(), 1+r.IntN(maxWrite>>r.IntN(8)))
					switch op := r.IntN(40); {
					case op < 22:
						c.must(h.Write(c.ctx, data, int64(off)))
						want.write(data, off)
						next = off + len(data)
					case op < 28:
						c.must(h.Append(c.ctx, data))
						want.write(data, len(want))
					case op < 30:
						c.must(h.Truncate(c.ctx, int64(off), nil))
						want.resize(off)
					case op < 31:
						_, err := cache.Truncate(c.ctx, id, int64(off), nil)
						c.must(err)
						want.resize(off)
					case op < 32:
						c.must(h.Extend(c.ctx, int64(off)))
						want.resize(max(len(want), off))
					case op < 33:
						c.must(h.Sync(c.ctx))
					default:
						want.compare(c, reader, off, 3*len(data), when)
					}
					// A write is admitted whole, and buffers are rounded up to powers of two, those of appended data only later.
					if dirty := cache.dirty.Load(); dirty > 2*(cache.cfg.Dirty+maxWrite) || reader.Attr().Length != int64(len(want)) {
						c.Fatalf("%s: %d bytes are dirty; the length is %d, want %d", when, dirty, reader.Attr().Length, len(want))
					}
				}
				keep := r.IntN(2)
				for _, h := range append(slices.Clone(handles[keep:]), reader) {
					h.Close()
				}
				open[round%2] = handles[:keep]
				c.has(caches[1-round%2], id, want)
			}
			for _, h := range slices.Concat(open[:]...) {
				h.Close()
			}
		}
		c.empty(caches[0])
		c.empty(caches[1])
	})
}

// TestDirtyBudget has writes that never fill a chunk, to so many files that none reaches its own limit.
func TestDirtyBudget(t *testing.T) {
	const budget = 4 * chunk
	inMemory(t, chunk, func(c *cluster) {
		cache, data := c.cache(Config{Dirty: budget}), some(1, chunk/2)
		var handles []*Handle
		for i := range 24 {
			handles = append(handles, c.open(cache, c.create(cache, fmt.Sprint(i)), writes))
		}
		began := time.Now()
		for i, h := range handles {
			if i%12 < 2 {
				c.must(h.Write(c.ctx, data, 0))
			} else {
				c.must(h.Append(c.ctx, data))
			}
			if dirty := cache.dirty.Load(); dirty > 2*budget { // appended data do not count for a moment when they get their range
				c.Fatalf("%d bytes are dirty", dirty)
			}
		}
		if waited := time.Since(began); waited >= idleAfter { // virtual time
			c.Errorf("writers have waited %v, for the periodic write-back", waited)
		}
		for _, h := range handles {
			h.Close()
			c.has(cache, h.Attr().ID, data)
		}
		c.empty(cache)
	})
}

// TestReadAhead changes a file just ahead of a sequential reader, in each way that the reader must notice.
func TestReadAhead(t *testing.T) {
	const budget, request, size = 2 * blockBytes, 128 << 10, 2*blockBytes + 5
	inMemory(t, 256<<10, func(c *cluster) {
		cache, remote := c.cache(Config{Dirty: 8 << 20, Ahead: budget}), c.cache(roomy)
		id := c.create(cache, "f")
		var want model
		write := func(cache *Cache, data []byte, off int) {
			h := c.open(cache, id, writes)
			defer h.Close()
			c.must(h.Write(c.ctx, data, int64(off)))
			want.write(data, off)
		}
		write(cache, some(1, size), 0)
		h, writer := c.open(cache, id, reads), c.open(cache, id, writes)
		startStream := func(h *Handle) {
			for off := 0; off < blockBytes; off += request {
				want.compare(c, h, off, request, "the first block")
			}
		}
		for _, tt := range []struct {
			name   string
			change func()
		}{
			{"no change", func() {}},
			{"a dirty write", func() {
				c.must(writer.Write(c.ctx, []byte("local"), blockBytes+9))
				want.write([]byte("local"), blockBytes+9)
			}},
			{"another client's write and an open", func() {
				write(remote, []byte("remote"), blockBytes+99)
				c.open(cache, id, reads).Close()
			}},
			{"a truncation down and up", func() {
				for _, length := range []int{blockBytes + 1, size} {
					c.must(writer.Truncate(c.ctx, int64(length), nil))
					want.resize(length)
				}
			}},
		} {
			c.must(writer.Sync(c.ctx))
			startStream(h)
			time.Sleep(tick) // the blocks arrive
			if cache.ahead.Load() < blockBytes {
				c.Fatalf("before %s: %d bytes are read ahead", tt.name, cache.ahead.Load())
			}
			tt.change()
			for off := blockBytes; off < size; off += request {
				want.compare(c, h, off, request, tt.name)
			}
		}

		all := []*Handle{h, c.open(cache, id, reads), c.open(cache, id, reads)}
		for _, h := range all {
			if startStream(h); cache.ahead.Load() > budget {
				c.Fatalf("%d bytes are read ahead", cache.ahead.Load())
			}
		}
		if time.Sleep(aheadIdle + 2*tick); cache.ahead.Load() != 0 {
			c.Errorf("idle readers keep %d bytes", cache.ahead.Load())
		}
		startStream(h)
		for _, h := range append(all, writer) {
			h.Close()
		}
		c.empty(cache)
	})
}
