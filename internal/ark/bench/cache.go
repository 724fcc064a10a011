package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path"
	"sync/atomic"
	"time"

	"gopherwood/ark"
)

// cacheRun is the load of an inference service on a cache directory.
type cacheRun struct {
	c        *ark.Client
	dir      string
	capacity int64 // in values
	duration time.Duration
	next     atomic.Int64 // the number of the next value
}

// cacheWorkloads fill a cache in a new directory beyond its size, and then read it.
func cacheWorkloads(c *ark.Client, dir string, o Options) []Workload {
	r := &cacheRun{c: c, dir: dir, duration: o.Duration}
	r.capacity = max(int64(o.Files)*o.FileBytes/BlockBytes, cacheWorkers*cacheBatch)
	return []Workload{
		{fmt.Sprintf("put values of 1 MiB into a cache, in batches of %d", cacheBatch), "MiB", r.put},
		{"get those that it has kept", "MiB", r.get},
	}
}

func (r *cacheRun) name(number int64) string { return path.Join(r.dir, fmt.Sprint(number)) }

func (r *cacheRun) put(ctx context.Context) (float64, error) {
	if err := r.c.Mkdir(ctx, r.dir, 0o700); err != nil {
		return 0, err
	}
	if err := r.c.Caches().Set(ctx, ark.Cache{Path: r.dir, MaxBytes: r.capacity * BlockBytes}, false); err != nil {
		return 0, err
	}
	batches, err := Repeat(ctx, cacheWorkers, r.duration, func(ctx context.Context, _, _ int) error {
		values := make([]ark.Value, cacheBatch)
		for i := range values {
			number := r.next.Add(1) - 1
			values[i] = ark.Value{Name: r.name(number), Data: Expected(int(number), 0, BlockBytes)}
		}
		return r.c.PutValues(ctx, values)
	})
	return batches * cacheBatch, err
}

func (r *cacheRun) get(ctx context.Context) (float64, error) {
	var hits atomic.Int64
	buffers := make([][cacheBatch][BlockBytes]byte, cacheWorkers)
	_, err := Repeat(ctx, cacheWorkers, r.duration, func(ctx context.Context, worker, _ int) error {
		values, end := make([]ark.Value, cacheBatch), r.next.Load()
		first := end - cacheBatch - rand.Int64N(min(end, r.capacity)-cacheBatch+1)
		for i := range values {
			values[i] = ark.Value{Name: r.name(first + int64(i)), Data: buffers[worker][i][:]}
		}
		err := r.c.GetValues(ctx, values)
		for i, v := range values {
			if v.Found && err == nil {
				hits.Add(1)
				err = Verify(int(first)+i, 0, v.Data)
			}
		}
		return err
	})
	return float64(hits.Load()), err
}
