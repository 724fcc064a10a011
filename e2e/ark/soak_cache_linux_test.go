package ark

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"gopherwood/ark"
)

// At this rate, new names fill the servers' and the client's caches of fixed size within the first quarter of the run.
const (
	soakCachePause, soakBatch = 400 * time.Millisecond, 32
	soakCacheDir              = "/kv"
	soakCacheBytes            = 32 << 20
	soakValueBytes            = 128 << 10
	// soakReach is how far back values are read, which is about twice as many as the cache holds.
	soakReach = 5000
)

// cacheChurn stores values under new names in a cache that is full, and reads earlier ones.
type cacheChurn struct {
	client *ark.Client
	rand   *rand.Rand

	stored, hits, misses uint64
}

func (f *fleet) startCache() *cacheChurn {
	c := &cacheChurn{client: f.dial(), rand: rand.New(rand.NewPCG(0, 0))}
	f.must(c.client.MkdirAll(f.Context(), soakCacheDir, 0o755))
	f.must(c.client.Caches().Set(f.Context(), ark.Cache{Path: soakCacheDir, MaxBytes: soakCacheBytes}, false))
	return c
}

func soakValue(key uint64) ark.Value {
	r := rand.New(rand.NewPCG(key, 0))
	size := 1 + r.IntN(soakValueBytes>>r.IntN(10))
	return ark.Value{Name: fmt.Sprint(soakCacheDir, "/", key), Data: pattern(key, size)}
}

func (c *cacheChurn) step(ctx context.Context) error {
	var put, want, got []ark.Value
	for range soakBatch {
		put = append(put, soakValue(c.stored))
		c.stored++
	}
	if err := c.client.PutValues(ctx, put); err != nil {
		return err
	}
	for range soakBatch {
		one := soakValue(c.stored - 1 - c.rand.Uint64N(min(c.stored, soakReach)))
		want = append(want, one)
		got = append(got, ark.Value{Name: one.Name, Data: make([]byte, len(one.Data))})
	}
	if err := c.client.GetValues(ctx, got); err != nil {
		return err
	}
	for i, one := range got {
		if !one.Found {
			c.misses++
			continue
		}
		c.hits++
		if err := sameBytes(one.Data[:one.N], want[i].Data); err != nil {
			return fmt.Errorf("%s: %w", one.Name, err)
		}
	}
	return nil
}

// checkCache fails unless the cache has both served and evicted values, and is within its limit.
func (f *fleet) checkCache(c *cacheChurn) {
	f.Logf("FIGURE %d values stored in the cache, %d hits and %d misses", c.stored, c.hits, c.misses)
	if c.hits == 0 || c.misses == 0 {
		f.Error("the cache was never hit, or never full")
	}
	f.until("the cache is full, and within its limit", func() (bool, string) {
		all, err := c.client.Caches().Of(f.Context(), soakCacheDir)
		return len(all) == 1 && all[0].Bytes > soakCacheBytes/2 && all[0].Bytes <= soakCacheBytes, fmt.Sprint(all, err)
	})
}
