package filecache

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/ark/client"
)

func TestReader(t *testing.T) {
	for _, budget := range []int64{0, 3 << 20, 64 << 20} {
		inMemory(t, 4<<20, func(c *cluster) {
			a, b := c.cache(Config{Ahead: budget}), c.cache(roomy)
			id, data := c.create(b, "f"), some(1, 30<<20+77)
			w := c.open(b, id, writes)
			defer w.Close()
			c.must(w.Write(c.ctx, data, 0))
			c.must(w.Sync(c.ctx))
			r := a.NewReader(a.client.Reader(w.Reported()))
			read := func(off, n int) int {
				one := []client.Range{{File: r.File(), Offset: int64(off), Data: make([]byte, min(n, len(data)-off))}}
				r.ReadRanges(c.ctx, one)
				if c.must(one[0].Err); !bytes.Equal(one[0].Data[:one[0].N], data[off:off+one[0].N]) {
					c.Fatalf("the data at %d are wrong", off)
				}
				synctest.Wait()
				return one[0].N
			}
			const size, overlap = 2<<20 + 5, 100
			for off := 0; off < len(data); off += size - overlap {
				n, ahead := read(off, size), a.ahead.Load()
				if n != min(size, len(data)-off) || ahead > budget || (off < readerAfter-size && ahead > 0) ||
					(off/size == 8 && ahead < min(budget, 2<<20)) {
					c.Errorf("with a budget of %d, at %d: %d bytes, and %d ahead", budget, off, n, ahead)
				}
			}
			for off := 0; off < 14<<20; off += 2 << 20 {
				read(off, 2<<20)
			}
			time.Sleep(aheadIdle + time.Second)
			c.empty(a)
			c.must(w.Truncate(c.ctx, 15<<20, nil))
			if n := read(14<<20, 4<<20); n != 1<<20 {
				c.Errorf("%d bytes were read after a truncation", n)
			}
			r.Close()
			c.empty(a)
		})
	}
}
