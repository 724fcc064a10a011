package main

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	arkbench "gopherwood/internal/ark/bench"
)

// valueCache is a key-value cache whose values are the files of a set. It has room for as many as the set's count, and
// their numbers go on beyond that. Its methods are safe for concurrent use, with one call at a time for each thread.
type valueCache interface {
	// limit makes the cache evict, until settle.
	limit(context.Context) error
	put(ctx context.Context, numbers []int) error
	// get reads and verifies values, and returns how many of them it has found.
	get(ctx context.Context, thread int, numbers []int) (int, error)
	// settle waits until the cache is within its size.
	settle(context.Context) error
	shape() cacheShape
}

// cacheShape is how a cache is called.
type cacheShape struct {
	threads, batch int
	procs          int // GOMAXPROCS
}

// cacheRows returns a workload for each size of value.
func cacheRows(z sizes, verb, title string, w workload) (all []workload) {
	for _, size := range []struct {
		name, title string
		bytes       int64
	}{{"64k", "64 KiB", 64 << 10}, {"1m", "1 MiB", 1 << 20}, {"16m", "16 MiB", maxValueBytes}} {
		w.name, w.title = "kv-"+verb+"-"+size.name, fmt.Sprintf(title, size.title)
		w.groups, w.cache = []string{"kv", "kv-" + verb}, true
		count := max(1, min(z.Files, int(int64(z.MiB)<<20/size.bytes)))
		w.files = fileSet{name: w.name, dirs: cacheDirs, count: count, bytes: size.bytes}
		all = append(all, w)
	}
	return all
}

func cacheReads(z sizes) []workload {
	all := cacheRows(z, "get", "get values of %s in batches",
		workload{readOnly: true, prepare: (*bench).openCache, run: (*bench).getValues})
	python := all[1]
	python.versus = python.name
	python.name, python.title = "kv-get-python", "get values of 1 MiB, get_values, 4 processes"
	python.python, python.threads = true, batchWorkers
	python.prepare, python.run = (*bench).startPython, (*bench).runPython
	return append(all, python)
}

func cacheWrites(z sizes) []workload {
	return cacheRows(z, "put", "put values of %s into a full cache",
		workload{limit: z.Span, prepare: (*bench).fillCache, run: (*bench).putValues, check: (*bench).checkValues})
}

func (b *bench) openCache(_ context.Context, w *workload) error {
	if b.ark != nil {
		b.cache = newArkCache(b.ark.c, w.files)
	} else {
		b.cache = newFileCache(b.writer, b.reader, w.files, b.Sizes.Threads)
	}
	valueRing() // so that no workload pays for it
	return nil
}

// fillCache makes a cache with as many values as fit, unless an earlier workload has.
func (b *bench) fillCache(ctx context.Context, w *workload) error {
	if b.written[w.files] > 0 {
		return nil
	}
	if err := b.makeDirs(ctx, w); err != nil {
		return err
	}
	if err := b.openCache(ctx, w); err != nil {
		return err
	}
	if err := b.cache.limit(ctx); err != nil {
		return err
	}
	b.written[w.files] = w.files.count
	return b.inBatches(ctx, upTo(w.files.count), func(_ int, numbers []int) error { return b.cache.put(ctx, numbers) })
}

// putValues adds new values for the time of the workload.
func (b *bench) putValues(ctx context.Context, w *workload) (int, error) {
	shape := b.cache.shape()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(shape.procs))
	batches, err := parallel(ctx, shape.threads, math.MaxInt, w.limit, func(_, batch int) error {
		numbers := make([]int, shape.batch)
		for i := range numbers {
			numbers[i] = w.files.count + batch*shape.batch + i
		}
		return b.cache.put(ctx, numbers)
	})
	b.written[w.files] += batches * shape.batch
	return batches * shape.batch, err
}

// checkValues waits for the eviction, and verifies all values that are left.
func (b *bench) checkValues(ctx context.Context, w *workload) error {
	if err := b.cache.settle(ctx); err != nil {
		return err
	}
	found, err := b.countValues(ctx, upTo(b.written[w.files]))
	if err == nil && (found == 0 || found > w.files.count) {
		err = fmt.Errorf("the cache has kept %d values, and has room for %d", found, w.files.count)
	}
	return err
}

// getValues reads each value once, in random order.
func (b *bench) getValues(ctx context.Context, w *workload) (int, error) {
	found, err := b.countValues(ctx, rand.Perm(w.files.count))
	if err == nil && found != w.files.count {
		err = fmt.Errorf("the cache has %d values of %d", found, w.files.count)
	}
	return found, err
}

func (b *bench) countValues(ctx context.Context, numbers []int) (int, error) {
	var found atomic.Int64
	err := b.inBatches(ctx, numbers, func(thread int, numbers []int) error {
		n, err := b.cache.get(ctx, thread, numbers)
		found.Add(int64(n))
		return err
	})
	return int(found.Load()), err
}

func (b *bench) inBatches(ctx context.Context, numbers []int, do func(thread int, numbers []int) error) error {
	shape := b.cache.shape()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(shape.procs))
	batches := slices.Collect(slices.Chunk(numbers, shape.batch))
	_, err := parallel(ctx, shape.threads, len(batches), 0, func(thread, i int) error { return do(thread, batches[i]) })
	return err
}

func upTo(n int) []int {
	numbers := make([]int, n)
	for i := range numbers {
		numbers[i] = i
	}
	return numbers
}

// valueRing is arkbench.Ring, repeated until the longest value is contiguous at any offset.
var valueRing = sync.OnceValue(func() []byte {
	return bytes.Repeat(arkbench.Ring()[:arkbench.Period], maxValueBytes/arkbench.Period+2)
})

// value returns all data of file i.
func (s fileSet) value(i int) []byte { return valueRing()[i*pageBytes%arkbench.Period:][:s.bytes] }

func (s fileSet) verifyValue(i int, got []byte) error {
	if !bytes.Equal(got, s.value(i)) {
		return fmt.Errorf("%s: %w", s.path(i), arkbench.ErrMismatch)
	}
	return nil
}

// valueBuffers returns n buffers for a value each. It writes to them, so that no workload pays for the page faults.
func (s fileSet) valueBuffers(n int) [][]byte {
	size := int(s.bytes)
	return slices.Collect(slices.Chunk(bytes.Repeat([]byte{1}, n*size), size))
}
