package chunkstore

import (
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"sync"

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
func hasSumFile(block int64) bool { return block >= sum.PartBytes }

// locate returns the file and offset of a part's page checksums. The file is nil if it is missing.
func (s *sumFiles) locate(p place, part int64) (vfs.File, int64) {
	f, at, err := s.blocks.file(p)
	if err != nil {
		return nil, 0
	}
	return f.sums, (at + part*sum.PartBytes) / sum.PageBytes * pageSumBytes
}

// load returns the checksums of a part's pages, or nil if the file does not have the right ones.
func (s *sumFiles) load(i *item, part int64) *pageSums {
	f, at := s.locate(i.Place, part)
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
	if !hasSumFile(smallestBlock<<p.class()) || len(pages) == 0 {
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
		if f, at := s.locate(w.place, w.part); f != nil {
			_, _ = f.WriteAt(w.data, at)
		}
	}
}

// openSumFile opens or creates the checksum file for a file of blocks. It uses the page cache. It is nil if there
// is to be none, and after an error.
func openSumFile(fsys vfs.FS, blocks string, block int64) vfs.File {
	if !hasSumFile(block) {
		return nil
	}
	f, err := fsys.Open(blocks + sumFileSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = fsys.Create(blocks + sumFileSuffix)
	}
	if err != nil {
		return nil
	}
	return f
}
