package filecache

import (
	"bytes"
	"slices"
	"testing"
	"time"
)

func TestViewDirectSeesWhatOthersHaveSynced(t *testing.T) {
	for name, size := range map[string]int{"inline": 100, "chunks": 8 * chunk} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, chunk, func(c *cluster) {
				cache, other := c.cache(roomy), c.cache(roomy)
				id := c.create(other, "f")
				time.Sleep(time.Second) // until its close has arrived: only a sole writer makes a file inline
				writer := c.open(other, id, writes)
				write := func(data []byte) {
					c.must(writer.Write(c.ctx, data, 0))
					c.must(writer.Sync(c.ctx))
				}
				write(some(1, size))
				reader := c.open(cache, id, reads)
				if inline := reader.Attr().Inline; inline != (name == "inline") {
					c.Fatalf("the file is inline: %t", inline)
				}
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
			}, withRoomyMetadata)
		})
	}
}

func TestViewDirectFetchesInlineDataOnce(t *testing.T) {
	inMemory(t, chunk, func(c *cluster) {
		c.network.BytesPerSecond = 1 << 30
		cache, other := c.cacheVia(c.network.DialSlow, roomy), c.cache(roomy)
		id, want := c.create(other, "f"), some(1, 8000)
		time.Sleep(time.Second) // until its close has arrived: only a sole writer makes a file inline
		writer := c.open(other, id, writes)
		c.must(writer.Write(c.ctx, want, 0))
		c.must(writer.Sync(c.ctx))
		reader := c.open(cache, id, reads)
		if !reader.Attr().Inline {
			c.Fatal("the file is not inline")
		}
		before := c.network.Carried.Load()
		for range 3 {
			v, err := reader.ViewDirect(c.ctx, make([]byte, chunk), 0)
			c.must(err)
			if !bytes.Equal(slices.Concat(v.Parts...), want) {
				c.Error("the data differ")
			}
		}
		if carried := c.network.Carried.Load() - before; carried >= 2*int64(len(want)) {
			c.Errorf("three reads of %d unchanged bytes took %d bytes on the network", len(want), carried)
		}
	}, withRoomyMetadata)
}

// Direct reads in sequence are read ahead, and still see what another client or this one has written just before.
func TestViewDirectValidatesWhatItHasReadAhead(t *testing.T) {
	inMemory(t, 2*blockBytes, func(c *cluster) {
		cache, other := c.cache(roomy), c.cache(roomy)
		id, want := c.create(other, "f"), some(1, 24*blockBytes)
		remote := c.open(other, id, writes)
		c.must(remote.Write(c.ctx, want[:20*blockBytes], 0))
		c.must(remote.Write(c.ctx, want[22*blockBytes:], 22*blockBytes))
		clear(want[20*blockBytes : 22*blockBytes])
		c.must(remote.Sync(c.ctx))
		reader, local := c.open(cache, id, reads), c.open(cache, id, writes)
		const size = blockBytes / 2
		ahead := 0
		for off := int64(0); off < int64(len(want)); off += size {
			if writer := map[int64]*Handle{9: remote, 20: local, 30: remote, 41: remote}[off/size]; writer != nil {
				copy(want[off+100:], "changed")
				c.must(writer.Write(c.ctx, []byte("changed"), off+100))
				if writer == remote {
					c.must(writer.Sync(c.ctx))
				}
			}
			v, err := reader.ViewDirect(c.ctx, make([]byte, size), off)
			c.must(err)
			if !bytes.Equal(slices.Concat(v.Parts...), want[off:off+size]) {
				c.Errorf("the data at %d differ", off)
			}
			ahead += len(v.blocks)
			v.Release()
			time.Sleep(10 * time.Millisecond) // the next blocks arrive
		}
		if ahead < 20 {
			c.Errorf("only %d of 48 reads were read ahead", ahead)
		}
	})
}
