package chunkstore

import (
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"sync"
	"sync/atomic"

	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/vfs"
)

// sumFiles keeps page checksums on disk, in a file beside each file of blocks: four bytes for each page, at the page's
// position.
//
// The files are only a cache. They are written in the background and never synced, and every error is ignored, because
// the checksums of a part's pages are used only if they combine to the part's checksum in the table.
type sumFiles struct {
	blocks *blocks
	wake   chan struct{}

	mu     sync.Mutex
	queue  []sumWrite
	queued int // bytes
}

type sumWrite struct {
	place place
	part  int64
	data  []byte
}

const pageSumBytes = 4

func newSumFiles(b *blocks) *sumFiles { return &sumFiles{blocks: b, wake: make(chan struct{}, 1)} }

// hasSumFile is false for blocks that are smaller than a part. They are read whole.
func hasSumFile(p place) bool { return smallestBlock<<p.class() >= sum.PartBytes }

// locate returns the file and offset of a part's page checksums. The file is nil if it is missing.
func (s *sumFiles) locate(p place, part int64, open func(*sumFile) vfs.File) (vfs.File, int64) {
	f, at, err := s.blocks.file(p)
	if err != nil {
		return nil, 0
	}
	return open(&f.sums), (at + part*sum.PartBytes) / sum.PageBytes * pageSumBytes
}

// load returns the checksums of a part's pages, or nil if the file does not have the right ones.
func (s *sumFiles) load(i *item, part int64) *pageSums {
	if !hasSumFile(i.Place) {
		return nil
	}
	f, at := s.locate(i.Place, part, (*sumFile).existing)
	if f == nil {
		return nil
	}
	var b [sum.PartPages * pageSumBytes]byte
	_, _ = f.ReadAt(b[:], at) // the last part of the file may be short
	sums := &pageSums{}
	for n := range sums {
		sums[n] = binary.LittleEndian.Uint32(b[n*pageSumBytes:])
	}
	if !i.partMatches(part, sums[:]) {
		return nil
	}
	return sums
}

// store queues the checksums of consecutive pages, starting at the beginning of a part. It never waits for the disk.
func (s *sumFiles) store(p place, part int64, pages []uint32) {
	if !hasSumFile(p) || len(pages) == 0 {
		return
	}
	data := make([]byte, 0, len(pages)*pageSumBytes)
	for _, one := range pages {
		data = binary.LittleEndian.AppendUint32(data, one)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.queued+len(data) > maxQueuedSums {
		return
	}
	s.queue, s.queued = append(s.queue, sumWrite{p, part, data}), s.queued+len(data)
	concurrent.Notify(s.wake)
}

// refresh stores the checksums of all pages of an item, unless the file has them.
func (s *sumFiles) refresh(i *item, pages []uint32) {
	for part := range int64(len(i.Sums)) {
		if s.load(i, part) == nil {
			s.store(i.Place, 0, pages)
			return
		}
	}
}

// run writes what is queued, until ctx ends.
func (s *sumFiles) run(ctx context.Context) {
	defer s.flush()
	for concurrent.Await(ctx, s.wake) == nil && concurrent.Sleep(ctx, sumFlushInterval) {
		s.flush()
	}
}

func (s *sumFiles) flush() {
	s.mu.Lock()
	queue := s.queue
	s.queue, s.queued = nil, 0
	s.mu.Unlock()
	for _, w := range queue {
		if f, at := s.locate(w.place, w.part, (*sumFile).created); f != nil {
			_, _ = f.WriteAt(w.data, at)
		}
	}
}

// sumFile is the checksum file of one file of blocks. It uses the page cache.
type sumFile struct {
	fs      vfs.FS
	name    string
	missing bool // it was not found, as opposed to unreadable
	handle  atomic.Pointer[vfs.File]
}

func (f *sumFile) open(fsys vfs.FS, blocks string) {
	f.fs, f.name = fsys, blocks+sumFileSuffix
	h, err := fsys.Open(f.name)
	if f.missing = errors.Is(err, fs.ErrNotExist); err == nil {
		f.handle.Store(&h)
	}
}

// existing returns the open file, or nil.
func (f *sumFile) existing() vfs.File {
	if h := f.handle.Load(); h != nil {
		return *h
	}
	return nil
}

// created is like existing, but creates a missing file. Only sumFiles.flush calls it.
func (f *sumFile) created() vfs.File {
	if f.missing {
		if h, err := f.fs.Create(f.name); err == nil {
			f.missing = false
			f.handle.Store(&h)
		}
	}
	return f.existing()
}

// shrink follows a truncation of the file of blocks.
func (f *sumFile) shrink(blocksBytes int64) {
	if h := f.existing(); h != nil {
		_ = h.Truncate(blocksBytes / sum.PageBytes * pageSumBytes)
	}
}

func (f *sumFile) close() {
	if h := f.existing(); h != nil {
		_ = h.Close()
	}
}
