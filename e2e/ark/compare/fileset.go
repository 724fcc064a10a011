package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	arkbench "gopherwood/internal/ark/bench"
)

// fileSet is numbered files of one size, spread evenly over directories.
type fileSet struct {
	name        string
	dirs, count int
	bytes       int64
}

// dir and path are relative to the root of a file system, and begin with a slash.
func (s fileSet) dir(i int) string  { return fmt.Sprintf("/%s/%d", s.name, i%s.dirs) }
func (s fileSet) path(i int) string { return fmt.Sprintf("%s/file-%d", s.dir(i), i) }

// parallel calls do with 0 to n-1 on several threads, and returns how many calls it made. A limit other than 0 ends it
// early.
func parallel(ctx context.Context, threads, n int, limit time.Duration, do func(thread, i int) error) (int, error) {
	var next atomic.Int64
	began := time.Now()
	g, ctx := errgroup.WithContext(ctx)
	for thread := range threads {
		g.Go(func() error {
			for ctx.Err() == nil {
				i := int(next.Add(1)) - 1
				if i >= n {
					return nil
				}
				if err := do(thread, i); err != nil || limit > 0 && time.Since(began) >= limit {
					return err
				}
			}
			return context.Cause(ctx)
		})
	}
	err := g.Wait()
	return min(n, int(next.Load())), err
}

// openFile is os.OpenFile without the attempt to poll the file, which costs system calls and a FUSE request.
func openFile(path string, flags int) (*os.File, error) {
	for {
		fd, err := syscall.Open(path, flags|syscall.O_CLOEXEC, 0o644)
		if err == nil {
			return os.NewFile(uintptr(fd), path), nil
		}
		if err != syscall.EINTR {
			return nil, &fs.PathError{Op: "open", Path: path, Err: err}
		}
	}
}

// writeFile creates file i of a set below root.
func (s fileSet) writeFile(root string, i int, sync bool) error {
	f, err := openFile(root+s.path(i), os.O_WRONLY|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	for off := int64(0); off < s.bytes && err == nil; off += blockBytes {
		_, err = f.Write(arkbench.Expected(i, off, int(min(blockBytes, s.bytes-off))))
	}
	if err == nil && sync {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// readFile reads file i from an offset to its end, and verifies it. Like most programs, it first asks for the size.
func (s fileSet) readFile(root string, i int, off int64, buffer []byte) error {
	f, err := openFile(root+s.path(i), os.O_RDONLY)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err = f.Stat(); err == nil && off > 0 {
		_, err = f.Seek(off, io.SeekStart)
	}
	buffer = buffer[:min(int64(len(buffer)), s.bytes+1)]
	for err == nil {
		var n int
		n, err = f.Read(buffer)
		err = cmp.Or(arkbench.Verify(i, off, buffer[:n]), err)
		off += int64(n)
	}
	if err != io.EOF {
		return err
	}
	return s.checkSize(i, off)
}

func (s fileSet) checkSize(i int, size int64) error {
	if size != s.bytes {
		return fmt.Errorf("%s has %d bytes, not %d", s.path(i), size, s.bytes)
	}
	return nil
}
