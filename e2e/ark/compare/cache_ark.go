package main

import (
	"context"
	"fmt"
	"runtime"

	"gopherwood/ark"
)

// arkCache is a cache directory, with the batches of Ark's Go package.
type arkCache struct {
	c       *ark.Client
	files   fileSet
	batch   int
	buffers [][]byte // batch for each thread
}

func newArkCache(c *ark.Client, files fileSet) *arkCache {
	batch := min(valueBatch, int(valueBatchBytes/files.bytes))
	return &arkCache{c, files, batch, files.valueBuffers(batchWorkers * batch)}
}

func (a *arkCache) shape() cacheShape { return cacheShape{batchWorkers, a.batch, runtime.NumCPU()} }

func (a *arkCache) limit(ctx context.Context) error {
	cache := ark.Cache{Path: "/" + a.files.name, MaxBytes: int64(a.files.count) * a.files.bytes}
	return a.c.Caches().Set(ctx, cache, true)
}

func (a *arkCache) put(ctx context.Context, numbers []int) error {
	values := make([]ark.Value, len(numbers))
	for i, n := range numbers {
		values[i] = ark.Value{Name: a.files.path(n), Data: a.files.value(n)}
	}
	return a.c.PutValues(ctx, values)
}

func (a *arkCache) get(ctx context.Context, thread int, numbers []int) (found int, err error) {
	values := make([]ark.Value, len(numbers))
	for i, n := range numbers {
		values[i] = ark.Value{Name: a.files.path(n), Data: a.buffers[thread*a.batch+i]}
	}
	if err := a.c.GetValues(ctx, values); err != nil {
		return 0, err
	}
	for i, v := range values {
		if !v.Found {
			continue
		}
		if err := a.files.verifyValue(numbers[i], v.Data[:v.N]); err != nil {
			return 0, err
		}
		found++
	}
	return found, nil
}

func (a *arkCache) settle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, giveUp)
	defer cancel()
	return retry(ctx, func() error {
		caches, err := a.c.Caches().Of(ctx, "/"+a.files.name)
		if err == nil && (len(caches) != 1 || caches[0].Bytes > caches[0].MaxBytes) {
			err = fmt.Errorf("the cache is not within its size: %+v", caches)
		}
		return err
	})
}
