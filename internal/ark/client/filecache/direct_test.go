package filecache

import (
	"bytes"
	"slices"
	"testing"
)

func TestViewDirectSeesWhatOthersHaveSynced(t *testing.T) {
	for name, size := range map[string]int{"inline": 100, "chunks": 8 * chunk} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, chunk, func(c *cluster) {
				cache, other := c.cache(roomy), c.cache(roomy)
				id := c.create(other, "f")
				writer := c.open(other, id, writes)
				write := func(data []byte) {
					c.must(writer.Write(c.ctx, data, 0))
					c.must(writer.Sync(c.ctx))
				}
				write(some(1, size))
				reader := c.open(cache, id, reads)
				for off := range 2 { // this starts the read-ahead
					_, err := reader.Read(c.ctx, make([]byte, size/4), int64(off*size/4))
					c.must(err)
				}
				sees := func(after string, n int, want []byte) {
					v, err := reader.ViewDirect(c.ctx, make([]byte, n), int64(size/2))
					c.must(err)
					if got := slices.Concat(v.Parts...); !bytes.Equal(got, want[size/2:]) {
						c.Errorf("after %s: %d bytes differ from the expected %d", after, len(got), len(want)-size/2)
					}
				}
				write(some(2, size))
				sees("an overwrite", size/2, some(2, size))
				write(some(3, 2*size))
				sees("an extension", 2*size, some(3, 2*size))
				_, err := other.Truncate(c.ctx, id, int64(size), nil)
				c.must(err)
				sees("a truncation", size, some(3, 2*size)[:size])
			})
		})
	}
}
