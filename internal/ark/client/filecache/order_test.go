package filecache

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestPartsOfAnAppendStayInOrder(t *testing.T) {
	inMemory(t, chunk, func(c *cluster) {
		a, b := c.cache(roomy), c.cache(roomy)
		id := c.create(a, "f")
		h := c.open(a, id, appends)
		backward := func(text string, at int64) {
			var parts sync.WaitGroup
			for i := len(text) - 1; i >= 0; i-- {
				parts.Go(func() {
					if err := h.AppendPart(c.ctx, []byte{text[i]}, at+int64(i)); err != nil {
						c.Error(err)
					}
				})
				synctest.Wait()
			}
			parts.Wait()
			c.must(h.Sync(c.ctx))
		}
		began := time.Now()
		backward("ab", 0)
		c.has(b, id, []byte("ab"))
		c.must(h.Truncate(c.ctx, 0, nil))
		backward("cdef", 0)
		c.has(b, id, []byte("cdef"))

		_, err := b.Truncate(c.ctx, id, 1, nil) // the kernel goes on counting from 4
		c.must(err)
		backward("gh", 4)
		backward("ij", 6)
		c.has(b, id, []byte("cghij"))
		if took := time.Since(began); took >= partWait {
			c.Errorf("parts have waited for %v of virtual time", took)
		}
		backward("kl", 100) // nothing comes before these
		c.has(b, id, []byte("cghijkl"))
	})
}
