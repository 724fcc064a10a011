package filecache

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"slices"
	"testing"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/platform/test/poll"
)

// doomed are data that a corruptingConn never delivers intact.
const doomed = "[doomed]"

type corruptingConn struct{ net.Conn }

func (c corruptingConn) Write(p []byte) (int, error) {
	return c.Conn.Write(bytes.ReplaceAll(p, []byte(doomed), make([]byte, len(doomed))))
}

func (c *cluster) corruptingCache() *Cache {
	c.Helper()
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := c.network.Dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return corruptingConn{conn}, nil
	}
	one, err := client.Dial(c.ctx, client.Config{Servers: c.Addrs(), Dial: dial, Timeout: 2 * time.Second})
	c.must(err)
	c.Cleanup(func() { one.Close() })
	c.must(one.AwaitUsable(c.ctx))
	cfg := roomy
	cfg.Logger = slog.New(slog.DiscardHandler)
	return New(one, cfg)
}

func TestFileEndsAtTheLostChunk(t *testing.T) { loseChunk(t, writes) }

// loseChunk has a chunk in the middle fail after the later ones were acknowledged.
func loseChunk(t *testing.T, how Access) {
	kept := some(1, 2*chunk)
	data := slices.Concat(kept, bytes.Repeat([]byte(doomed), chunk/len(doomed)), some(2, 3*chunk))
	inMemory(t, chunk, func(c *cluster) {
		cache, other := c.corruptingCache(), c.cache(roomy)
		id := c.create(cache, "f")
		h := c.open(cache, id, how)
		if how.Appends {
			c.must(h.Append(c.ctx, data))
		} else {
			c.must(h.Write(c.ctx, data, 0))
		}
		synced := make(chan error, 1)
		go func() { synced <- h.Sync(c.ctx) }()
		time.Sleep(time.Second)
		if n := cache.dirty.Load(); n != chunk {
			c.Fatalf("%d bytes are not acknowledged, want only the one chunk", n)
		}
		c.has(other, id, nil)
		c.fails(<-synced, client.ErrUnknown)
		poll.Options{Timeout: 5 * time.Minute}.NoError(c, "the file is cut back", func() error {
			return h.f.awaitTrim(c.ctx) // an appender waits out its lease
		})
		c.has(other, id, kept)
		c.has(cache, id, kept)

		_, err := other.Truncate(c.ctx, id, int64(len(data)), nil)
		c.must(err)
		c.has(other, id, slices.Concat(kept, make([]byte, len(data)-len(kept))))
		h.Close()
		c.empty(cache)
	})
}
