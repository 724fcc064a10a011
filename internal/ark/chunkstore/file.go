package chunkstore

import (
	"context"
	"errors"
	"fmt"
	"path"
	"syscall"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/vfs"
)

// blockFile is a file of blocks. Each of its handles does one operation at a time.
type blockFile struct {
	fs           vfs.FS
	name         string
	block        int64
	readers      chan vfs.File // like handles, for reads
	batchReaders chan vfs.File // likewise; fewer, as the kernel limits the requests that all of them may have in flight
	sums         sumFile
	direct       bool
	handles      chan vfs.File // idle handles for writes; a nil one is not opened yet

	mu   ioLock
	size int64 // of the file; guarded by mu
}

func openBlockFile(fs vfs.FS, name string, block int64) (*blockFile, error) {
	f := &blockFile{fs: fs, name: name, block: block, mu: newIOLock(), handles: make(chan vfs.File, writesAtOnce), readers: make(chan vfs.File, readsAtOnce)}
	f.batchReaders = make(chan vfs.File, batchesAtOnce)
	first, direct, err := fs.OpenLog(name, true)
	if err != nil {
		return nil, err
	}
	f.direct = direct
	if f.size, err = first.Size(); err == nil {
		err = fs.SyncDir(path.Dir(name))
	}
	if err != nil {
		return nil, errors.Join(err, first.Close())
	}
	f.handles <- first
	for range writesAtOnce - 1 {
		f.handles <- nil
	}
	for range readsAtOnce {
		f.readers <- nil
	}
	for range batchesAtOnce {
		f.batchReaders <- nil
	}
	f.sums.open(fs, name)
	return f, nil
}

// with runs do with a handle for writing.
func (f *blockFile) with(do func(vfs.File) error) error { return f.lend(f.handles, do) }

func (f *blockFile) read(data []byte, off int64) error {
	return f.lend(f.readers, func(h vfs.File) error {
		_, err := vfs.Fetch(h, data, off)
		return err
	})
}

// readAll does up to vfs.BatchReads reads. It returns an error if it could not attempt them.
func (f *blockFile) readAll(reads []vfs.Read) error {
	if len(reads) == 1 {
		return f.read(reads[0].Bytes, reads[0].Offset)
	}
	return f.lend(f.batchReaders, func(h vfs.File) error {
		vfs.FetchAll(h, reads, func() {})
		return nil
	})
}

func (f *blockFile) lend(handles chan vfs.File, do func(vfs.File) error) error {
	h := <-handles
	defer func() { handles <- h }()
	if h == nil {
		one, _, err := f.fs.OpenLog(f.name, false)
		if err != nil {
			return err
		}
		h = one
	}
	return do(h)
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
	f.mu.lock()
	defer f.mu.unlock()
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
		f.mu.lock()
		defer f.mu.unlock()
		want := needed()
		size := max(want, f.size-releaseBytes)
		if done = size == want; size >= f.size {
			return nil
		}
		if err := h.Truncate(size); err != nil {
			return err
		}
		f.size = size
		f.sums.shrink(size)
		return h.Sync()
	})
	return done, err
}

// close waits for I/O in flight, and closes the handles.
func (f *blockFile) close() error {
	defer f.sums.close()
	var g errgroup.Group // the kernel takes tens of milliseconds for each handle with asynchronous I/O
	for _, handles := range []chan vfs.File{f.handles, f.readers, f.batchReaders} {
		for range cap(handles) {
			if h := <-handles; h != nil {
				g.Go(h.Close)
			}
		}
	}
	return g.Wait()
}

// ioLock is a mutex that is held during I/O. Unlike with sync.Mutex, simulated time passes while a goroutine waits for it.
type ioLock chan struct{}

func newIOLock() ioLock  { return make(ioLock, 1) }
func (l ioLock) lock()   { l <- struct{}{} }
func (l ioLock) unlock() { <-l }

// lockUntil returns false if ctx ends first.
func (l ioLock) lockUntil(ctx context.Context) bool {
	select {
	case l <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit * unit }
