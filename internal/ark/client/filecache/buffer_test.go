package filecache

import (
	"bytes"
	"context"
	"io"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"gopherwood/internal/ark/common/wire"
)

const poolBytes = 256 << 20

// buffer creates a file with a pool of its own.
func (c *cluster) buffer() (*Buffer, Pool) {
	c.Helper()
	one := c.cache(roomy).client
	core, _, err := one.Writer(c.ctx, &wire.Command{Op: wire.OpCreate, Path: "/f"})
	c.must(err)
	pool := NewPool(one, poolBytes)
	return pool.NewBuffer(core), pool
}

func TestBufferKeepsItsShareOfAFullPool(t *testing.T) {
	const chunk = 1 << 20
	inMemory(t, chunk, func(c *cluster) {
		b, pool := c.buffer()
		pool.c.dirty.Add(poolBytes)
		data, most := some(1, ownDirty+8*chunk), int64(0)
		for off := 0; off < len(data); off += chunk {
			_, err := b.Write(data[off:off+chunk], int64(off))
			c.must(err)
			most = max(most, pool.Used()-poolBytes)
		}
		c.must(b.Sync(c.ctx))
		if most > ownDirty {
			c.Errorf("the writer had %d bytes", most)
		}
		most = 0
		for off := 0; off < len(data); off += blockBytes {
			got, err := b.Peek(int64(off))
			c.must(err)
			if !bytes.Equal(got, data[off:off+blockBytes]) {
				c.Fatalf("the data at %d are wrong", off)
			}
			most = max(most, pool.Used()-poolBytes)
		}
		b.Drop()
		if most != ownAhead || pool.Used() != poolBytes {
			c.Errorf("the reader had %d bytes, and kept %d", most, pool.Used()-poolBytes)
		}
	})
}

// TestWriteFromReadsOfAnySize covers reads whose buffer becomes the batch, and reads that are copied.
func TestWriteFromReadsOfAnySize(t *testing.T) {
	inMemory(t, chunk, func(c *cluster) {
		b, pool := c.buffer()
		data := some(1, 9*chunk+5)
		r := io.MultiReader(bytes.NewReader(data[:2*chunk-100]),
			iotest.HalfReader(bytes.NewReader(data[2*chunk-100:5*chunk])),
			iotest.DataErrReader(bytes.NewReader(data[5*chunk:])))
		n, err := b.WriteFrom(r, 0)
		c.must(err)
		c.must(b.Sync(c.ctx))
		if n != int64(len(data)) || pool.Used() != 0 {
			c.Errorf("%d bytes were written, and %d kept", n, pool.Used())
		}
		c.has(c.cache(roomy), b.Attr().ID, data)
	})
}

func TestBufferRemembersACanceledWrite(t *testing.T) {
	inMemory(t, chunk, func(c *cluster) {
		b, pool := c.buffer()
		ctx, cancel := context.WithCancel(c.ctx)
		b.SetContext(ctx)
		data := some(1, 2*chunk+5)
		_, err := b.Write(data[:chunk], 0)
		c.must(err)
		c.must(b.Sync(c.ctx))
		cancel()
		_, _ = b.Write(data[chunk:], chunk) // it may or may not see the failure of its first chunk
		for range 2 {
			c.fails(b.Sync(c.ctx), context.Canceled)
			synctest.Wait()
		}
		_, err = b.Write(data, 0)
		c.fails(err, context.Canceled)
		if pool.Used() != 0 {
			c.Errorf("%d bytes were kept", pool.Used())
		}
		c.has(c.cache(roomy), b.Attr().ID, data[:chunk])
	})
}
