package chunkstore

import (
	"errors"
	"fmt"
	"path"
	"syscall"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/vfs"
)

// blockFile is a file of blocks.
type blockFile struct {
	name    string
	block   int64
	sums    vfs.File // see sumFiles; may be nil
	direct  bool
	handles *handles

	mu   concurrent.Semaphore
	size int64 // of the file; guarded by mu
}

func openBlockFile(fs vfs.FS, name string, block int64, budget *semaphore.Weighted) (*blockFile, error) {
	first, direct, err := fs.OpenLog(name, true)
	if err != nil {
		return nil, err
	}
	f := &blockFile{name: name, block: block, direct: direct, mu: make(concurrent.Semaphore, 1)}
	if f.size, err = first.Size(); err == nil {
		err = fs.SyncDir(path.Dir(name))
	}
	if err != nil {
		return nil, errors.Join(err, first.Close())
	}
	f.handles = newHandles(first, f.reopen(fs), budget)
	f.sums = openSumFile(fs, name, block)
	return f, nil
}

// reopen returns a function that opens another handle. OpenLog falls back to the page cache when it gets only one of
// the two descriptors that it needs, and a write to such a handle would not be durable.
func (f *blockFile) reopen(fs vfs.FS) func() (vfs.File, error) {
	return func() (vfs.File, error) {
		h, direct, err := fs.OpenLog(f.name, false)
		if err == nil && f.direct && !direct {
			return nil, errors.Join(syscall.EMFILE, h.Close())
		}
		return h, err
	}
}

// with runs do with a handle for writing.
func (f *blockFile) with(do func(vfs.File) error) error { return f.handles.lend(&f.handles.writes, do) }

func (f *blockFile) read(data []byte, off int64) error {
	return f.handles.lend(&f.handles.reads, func(h vfs.File) error {
		_, err := vfs.Fetch(h, data, off)
		return err
	})
}

// readAll does up to vfs.BatchReads reads. It returns an error if it could not attempt them.
func (f *blockFile) readAll(reads []vfs.Read) error {
	if len(reads) == 1 {
		return f.read(reads[0].Bytes, reads[0].Offset)
	}
	return f.handles.lend(&f.handles.batches, func(h vfs.File) error {
		vfs.FetchAll(h, reads, func() {})
		return nil
	})
}

// write returns when the data are durable. A direct handle needs no sync, as it is opened with O_DSYNC.
func (f *blockFile) write(data []byte, off int64) error {
	return f.with(func(h vfs.File) error {
		err := f.grow(h, off+int64(len(data)))
		if err == nil {
			_, err = h.WriteAt(data, off)
		}
		if err == nil && !f.direct {
			err = h.Sync()
		}
		return err
	})
}

// grow makes the file long enough, and a little longer, because writes that extend a file run one at a time. Files of
// large blocks are sparse: only what is written takes space.
func (f *blockFile) grow(h vfs.File, end int64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if end <= f.size {
		return nil
	}
	if f.direct && f.block <= zeroedBlock {
		size := roundUp(end+min(end/zeroShare, zeroStep), zeroedBlock)
		if _, err := h.WriteAt(vfs.AlignedBuffer(int(size-f.size)), f.size); err == nil {
			f.size = size
			return nil
		}
	}
	size := roundUp(end, extendStep)
	err := vfs.Extend(h, size)
	if errors.Is(err, syscall.ENOSPC) { // a file system without sparse files
		size = end
		err = vfs.Extend(h, size)
	}
	if err != nil {
		return fmt.Errorf("store: make room for more blocks: %w", err)
	}
	f.size = size
	return nil
}

// shrink truncates the file by up to releaseBytes, and reports whether it is now no longer than needed. needed is
// called while no write can start, so a block that is allocated afterward grows the file again.
func (f *blockFile) shrink(needed func() int64) (done bool, err error) {
	err = f.with(func(h vfs.File) error {
		f.mu.Lock()
		defer f.mu.Unlock()
		want := needed()
		size := max(want, f.size-releaseBytes)
		if done = size == want; size >= f.size {
			return nil
		}
		if err := h.Truncate(size); err != nil {
			return err
		}
		f.size = size
		if f.sums != nil {
			_ = f.sums.Truncate(size / sum.PageBytes * pageSumBytes)
		}
		return h.Sync()
	})
	return done, err
}

// close waits for I/O in flight, and closes the handles.
func (f *blockFile) close() error {
	if f.sums != nil {
		defer f.sums.Close()
	}
	return f.handles.close()
}

func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit * unit }
