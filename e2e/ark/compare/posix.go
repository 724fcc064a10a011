package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strings"
	"syscall"

	arkbench "gopherwood/internal/ark/bench"
)

func (b *bench) makeDirs(_ context.Context, w *workload) error {
	for i := range w.files.dirs {
		if err := os.MkdirAll(b.writer+w.files.dir(i), 0o755); err != nil {
			return err
		}
	}
	return nil
}

// provide writes the files of a workload, unless an earlier one has.
func (b *bench) provide(ctx context.Context, w *workload) error {
	if b.written[w.files] > 0 {
		return nil
	}
	if err := b.makeDirs(ctx, w); err != nil {
		return err
	}
	_, err := b.write(ctx, &workload{files: w.files, threads: mountThreads})
	return err
}

func (b *bench) write(ctx context.Context, w *workload) (int, error) {
	n, err := parallel(ctx, w.threads, w.files.count, w.limit, func(_, i int) error {
		return w.files.writeFile(b.writer, i, w.sync)
	})
	b.written[w.files] = n
	return n, err
}

// checkWritten verifies the end of the last file through the other mount, where it may appear late.
func (b *bench) checkWritten(ctx context.Context, w *workload) error {
	ctx, cancel := context.WithTimeout(ctx, tryTime)
	defer cancel()
	return retry(ctx, func() error {
		return w.files.readFile(b.reader, b.written[w.files]-1, max(0, w.files.bytes-blockBytes), b.buffers[0])
	})
}

func (b *bench) read(ctx context.Context, w *workload) (int, error) {
	return parallel(ctx, w.threads, w.files.count, w.limit, func(thread, i int) error {
		return w.files.readFile(b.reader, i, 0, b.buffers[thread])
	})
}

func (b *bench) readShuffled(ctx context.Context, w *workload) (int, error) {
	order := rand.Perm(w.files.count)
	return parallel(ctx, w.threads, len(order), w.limit, func(thread, i int) error {
		return w.files.readFile(b.reader, order[i], 0, b.buffers[thread])
	})
}

func (b *bench) stat(ctx context.Context, w *workload) (int, error) {
	return parallel(ctx, w.threads, w.files.count, w.limit, func(_, i int) error {
		info, err := os.Stat(b.reader + w.files.path(i))
		if err != nil {
			return err
		}
		return w.files.checkSize(i, info.Size())
	})
}

func (b *bench) remove(ctx context.Context, w *workload) (int, error) {
	return parallel(ctx, w.threads, b.written[w.files], w.limit, func(_, i int) error {
		return os.NewSyscallError("unlink", syscall.Unlink(b.writer+w.files.path(i)))
	})
}

func (b *bench) readRandom(ctx context.Context, w *workload) (int, error) {
	return w.random(ctx, b.reader, os.O_RDONLY, func(f *os.File, thread, i int, off int64) error {
		p := b.buffers[thread][:w.block]
		if _, err := f.ReadAt(p, off); err != nil {
			return err
		}
		return arkbench.Verify(i, off, p)
	})
}

func (b *bench) overwrite(ctx context.Context, w *workload) (int, error) {
	return w.random(ctx, b.writer, os.O_WRONLY, func(f *os.File, _, i int, off int64) error {
		if _, err := f.WriteAt(arkbench.Expected(i, off, w.block), off); err != nil || !w.sync {
			return err
		}
		return f.Sync()
	})
}

// random opens the files with O_DIRECT, and calls do with random offsets. Files that were written are synced at the end.
func (w *workload) random(
	ctx context.Context, root string, flags int, do func(f *os.File, thread, i int, off int64) error,
) (int, error) {
	var open []*os.File
	for i := range w.files.count {
		f, err := openFile(root+w.files.path(i), flags|direct)
		if err != nil {
			return 0, err
		}
		defer f.Close()
		open = append(open, f)
	}
	n, err := parallel(ctx, w.threads, math.MaxInt, w.limit, func(thread, _ int) error {
		i := thread % len(open)
		return do(open[i], thread, i, w.randomOffset())
	})
	if flags != os.O_RDONLY {
		for _, f := range open {
			err = cmp.Or(err, f.Sync())
		}
	}
	return n, err
}

func (w *workload) randomOffset() int64 {
	return rand.Int64N(w.files.bytes/int64(w.block)) * int64(w.block)
}

func (b *bench) list(ctx context.Context, w *workload) (int, error) {
	out, err := b.stage.run(ctx, nil, "ls", "-l", b.reader+w.files.dir(0))
	n := strings.Count(out, "\n") - 1 // the first line is a total
	if err == nil && n != w.files.count {
		err = fmt.Errorf("ls shows %d files of %d", n, w.files.count)
	}
	return n, err
}
