package main

import (
	"cmp"
	"context"
	"io"
	"math"
	"runtime"

	"gopherwood/ark"
	arkbench "gopherwood/internal/ark/bench"
)

// readRanges reads batches of random ranges with Ark's Go package.
func (b *bench) readRanges(ctx context.Context, w *workload) (int, error) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(runtime.NumCPU())) // as in an ordinary program
	f, err := b.ark.c.Open(ctx, w.files.path(0))
	if err != nil {
		return 0, err
	}
	defer f.Close()
	batches := make([][rangeBatch]ark.Range, w.threads)
	n, err := parallel(ctx, w.threads, math.MaxInt, w.limit, func(thread, _ int) error {
		batch := batches[thread][:]
		for i := range batch {
			batch[i] = ark.Range{Offset: w.randomOffset(), Data: b.buffers[thread][i*w.block:][:w.block]}
		}
		if err := f.ReadRanges(ctx, batch); err != nil {
			return err
		}
		for _, r := range batch {
			if r.N != len(r.Data) {
				return cmp.Or(r.Err, io.ErrUnexpectedEOF)
			}
			if err := arkbench.Verify(0, r.Offset, r.Data); err != nil {
				return err
			}
		}
		return nil
	})
	return n * rangeBatch, err
}
