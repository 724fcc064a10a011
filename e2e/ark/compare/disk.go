package main

import (
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	arkbench "gopherwood/internal/ark/bench"
	"gopherwood/internal/platform/buffer"
)

// The disk's loads that bound others.
const (
	diskWrites = "write 1 MiB, 8 at a time"
	diskReads  = "read 1 MiB, 8 at a time"
	diskPages  = "read 4 KiB here and there, 32 at a time"
)

// disk is a file that is written and read past the kernel's cache.
type disk struct {
	name  string
	turns atomic.Int64 // of its blocks, one after the other
}

// newDisk writes the whole file: what was never written is faster to read, and slower to write.
func newDisk(ctx context.Context, dir string) (*disk, error) {
	d := &disk{name: filepath.Join(dir, "blocks")}
	_, err := d.blocks(os.O_CREATE, 1, d.write)(ctx)
	return d, err
}

// loads move as many data as those of the file systems that they bound: a disk may be faster for a second than for ten.
func (d *disk) loads() []load {
	return []load{
		{name: diskWrites, unit: "MiB", run: d.blocks(0, copies, d.write)},
		{name: diskWrites + ", each durable", unit: "MiB", run: d.blocks(durable, 1, d.write)},
		{name: diskReads, unit: "MiB", run: d.blocks(0, 1, d.read)},
		{name: diskPages, run: d.pages},
	}
}

// blocks has all blocks written or read so many times, one after the other.
func (d *disk) blocks(flags, times int, do func(*os.File) error) func(context.Context) (float64, error) {
	return func(ctx context.Context) (float64, error) {
		f, err := os.OpenFile(d.name, os.O_RDWR|direct|flags, 0o644)
		if err != nil {
			return 0, err
		}
		defer f.Close()
		g, ctx := errgroup.WithContext(ctx)
		for range diskAtOnce {
			g.Go(func() error {
				for range times * diskBytes / blockBytes / diskAtOnce {
					if ctx.Err() != nil {
						return context.Cause(ctx)
					}
					if err := do(f); err != nil {
						return err
					}
				}
				return nil
			})
		}
		if err := g.Wait(); err != nil {
			return 0, err
		}
		return float64(times * diskBytes >> 20), f.Sync()
	}
}

// write writes the next block.
func (d *disk) write(f *os.File) error {
	i := d.turns.Add(1)
	_, err := f.WriteAt(arkbench.Expected(int(i), 0, blockBytes), i*blockBytes%diskBytes)
	return err
}

// read reads the next block.
func (d *disk) read(f *os.File) error {
	b := buffer.Get(blockBytes)
	defer buffer.Put(b)
	_, err := f.ReadAt(b, d.turns.Add(1)*blockBytes%diskBytes)
	return err
}

func (d *disk) pages(ctx context.Context) (float64, error) {
	f, err := os.OpenFile(d.name, os.O_RDONLY|direct, 0)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return arkbench.Repeat(ctx, readers, span, func(context.Context, int, int) error {
		b := buffer.Get(pageBytes)
		defer buffer.Put(b)
		_, err := f.ReadAt(b, rand.Int64N(diskBytes/pageBytes)*pageBytes)
		return err
	})
}
