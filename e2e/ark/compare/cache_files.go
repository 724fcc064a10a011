package main

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"runtime"
	"sync"
	"syscall"

	"golang.org/x/sync/errgroup"
)

// fileCache is the file back end of a cache layer on two mounts, with a cleaner.
type fileCache struct {
	writer, reader string
	files          fileSet
	buffers        [][]byte // one for each thread
	excess         chan int // the values that the cleaner has to remove
	cleaner        errgroup.Group

	mu   sync.Mutex
	kept []int // the other values, the oldest first
}

func newFileCache(writer, reader string, files fileSet, threads int) *fileCache {
	return &fileCache{writer: writer, reader: reader, files: files, buffers: files.valueBuffers(threads)}
}

func (c *fileCache) shape() cacheShape {
	return cacheShape{len(c.buffers), 1, len(c.buffers) + cleanerThreads + runtime.NumCPU()}
}

// limit starts the cleaner. If settle is never called, it ends with the job's process.
func (c *fileCache) limit(context.Context) error {
	c.excess = make(chan int, cleanerBacklog)
	for range cleanerThreads {
		c.cleaner.Go(func() error {
			for n := range c.excess {
				if err := syscall.Unlink(c.writer + c.files.path(n)); err != nil {
					return os.NewSyscallError("unlink", err)
				}
			}
			return nil
		})
	}
	return nil
}

func (c *fileCache) settle(context.Context) error {
	close(c.excess)
	return c.cleaner.Wait()
}

func (c *fileCache) put(_ context.Context, numbers []int) error {
	for _, n := range numbers {
		if err := c.write(n); err != nil {
			return err
		}
		c.keep(n)
	}
	return nil
}

func (c *fileCache) write(n int) error {
	path := c.writer + c.files.path(n)
	f, err := openFile(path+".tmp", os.O_WRONLY|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	if _, err = f.Write(c.files.value(n)); err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.NewSyscallError("rename", syscall.Rename(path+".tmp", path)) // os.Rename adds a stat
}

// keep records a new value, and passes the oldest one to the cleaner if the cache is full.
func (c *fileCache) keep(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.kept = append(c.kept, n)
	if len(c.kept) > c.files.count {
		c.excess <- c.kept[0]
		c.kept = c.kept[1:]
	}
}

func (c *fileCache) get(_ context.Context, thread int, numbers []int) (found int, err error) {
	for _, n := range numbers {
		switch err := c.read(n, c.buffers[thread]); {
		case err == nil:
			found++
		case !errors.Is(err, fs.ErrNotExist):
			return 0, err
		}
	}
	return found, nil
}

// read knows the length of a value, so it needs no stat and no read at the end of the file.
func (c *fileCache) read(n int, buffer []byte) error {
	f, err := openFile(c.reader+c.files.path(n), os.O_RDONLY)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := io.ReadFull(f, buffer); err != nil {
		return err
	}
	return c.files.verifyValue(n, buffer)
}
