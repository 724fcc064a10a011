// Package bench has the workloads of gopherwood ark bench, which the comparison with other file systems runs too.
package bench

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// System is a file system under load. It must be safe for concurrent use.
type System interface {
	// Write creates a file, whose data are durable when it returns.
	Write(ctx context.Context, name string, data io.Reader, size int64) error
	// Create is Write for a small file.
	Create(ctx context.Context, name string, data []byte) error
	// Read copies a whole file.
	Read(ctx context.Context, name string, to io.Writer) error
	// Open opens a file for random reads, until ctx ends.
	Open(ctx context.Context, name string) (io.ReaderAt, error)
}

// Options size the workloads of one host.
type Options struct {
	Prefix    string // of the files' names
	First     int    // the number of the first file, on which the data depend
	Files     int    // large ones
	FileBytes int64  // of each, at least PageBytes
	Duration  time.Duration
}

// Workload is something to measure. Run returns how much it has done.
type Workload struct {
	Name string
	Unit string // of what Run counts
	Run  func(context.Context) (done float64, err error)
}

// Workloads returns all workloads in their order. Each of those that read needs the one that writes its files.
func Workloads(s System, o Options) (write, read, random, create, readSmall Workload) {
	r := &run{Options: o, system: s}
	return Workload{fmt.Sprintf("write %d large files at once", o.Files), "MiB", r.write},
		Workload{"read them at once", "MiB", r.read},
		Workload{fmt.Sprintf("read 4 KiB of them at random, %d at a time", Readers), "reads", r.readRandom},
		Workload{fmt.Sprintf("create files of 4 KiB, %d at a time", creators), "files", r.create},
		Workload{fmt.Sprintf("read those, %d at a time", creators), "files", r.readSmall}
}

// run is the state that a host's workloads share.
type run struct {
	Options
	system  System
	created [creators]int // by each worker
}

func (r *run) write(ctx context.Context) (float64, error) {
	return r.eachLarge(ctx, func(ctx context.Context, name string, c *content) error {
		return r.system.Write(ctx, name, c, c.end)
	})
}

func (r *run) read(ctx context.Context) (float64, error) { return r.eachLarge(ctx, r.readAll) }

func (r *run) eachLarge(ctx context.Context, do func(context.Context, string, *content) error) (float64, error) {
	g, ctx := errgroup.WithContext(ctx)
	for i := range r.Files {
		g.Go(func() error { return do(ctx, fmt.Sprint(r.Prefix, i), &content{file: r.First + i, end: r.FileBytes}) })
	}
	return float64(r.Files) * float64(r.FileBytes) / (1 << 20), g.Wait()
}

func (r *run) readAll(ctx context.Context, name string, c *content) error {
	err := r.system.Read(ctx, name, c)
	if err == nil && c.at != c.end {
		return fmt.Errorf("%s ends after %d bytes of %d: %w", name, c.at, c.end, ErrMismatch)
	}
	return err
}

func (r *run) readRandom(ctx context.Context) (_ float64, err error) {
	ctx, closeFiles := context.WithCancel(ctx)
	defer closeFiles()
	files := make([]io.ReaderAt, r.Files)
	for i := range files {
		if files[i], err = r.system.Open(ctx, fmt.Sprint(r.Prefix, i)); err != nil {
			return 0, err
		}
	}
	var pages [Readers][PageBytes]byte
	return Repeat(ctx, Readers, r.Duration, func(_ context.Context, worker, _ int) error {
		i, off, p := rand.IntN(r.Files), rand.Int64N(r.FileBytes/PageBytes)*PageBytes, pages[worker][:]
		if n, err := files[i].ReadAt(p, off); n < len(p) {
			return err
		}
		return Verify(r.First+i, off, p)
	})
}

// small returns the name and the number of a worker's small file.
func (r *run) small(worker, k int) (string, int) {
	return fmt.Sprintf("%s-small-%d-%d", r.Prefix, worker, k), r.First + k*creators + worker
}

func (r *run) create(ctx context.Context) (float64, error) {
	return Repeat(ctx, creators, r.Duration, func(ctx context.Context, worker, k int) error {
		name, file := r.small(worker, k)
		r.created[worker] = k + 1
		return r.system.Create(ctx, name, Expected(file, 0, PageBytes))
	})
}

func (r *run) readSmall(ctx context.Context) (float64, error) {
	return Repeat(ctx, creators, r.Duration, func(ctx context.Context, worker, k int) error {
		name, file := r.small(worker, k%r.created[worker])
		return r.readAll(ctx, name, &content{file: file, end: PageBytes})
	})
}

// Repeat has each worker call do with k = 0, 1, … until a duration has passed, and returns the number of calls.
func Repeat(
	ctx context.Context, workers int, d time.Duration, do func(ctx context.Context, worker, k int) error,
) (float64, error) {
	var done atomic.Int64
	g, ctx := errgroup.WithContext(ctx)
	end := time.Now().Add(d)
	for w := range workers {
		g.Go(func() error {
			for k := 0; k == 0 || time.Now().Before(end); k++ {
				if err := do(ctx, w, k); err != nil {
					return err
				}
				done.Add(1)
			}
			return nil
		})
	}
	err := g.Wait()
	return float64(done.Load()), err
}
