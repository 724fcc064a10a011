package chunkstore

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"syscall"

	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/concurrent"
)

// small holds the data of items that are in the table's log, or its database, but not yet in their blocks. Guarded by
// Disk.mu.
type small struct {
	data  map[*item][]byte
	bytes int
	more  sync.Cond // on Disk.mu: there are data, or the disk is being closed
}

func (s *small) take(i *item, data []byte) {
	if len(data) == 0 {
		return
	}
	if s.data == nil {
		s.data = make(map[*item][]byte)
	}
	s.data[i], i.image.small = data, true
	s.bytes += len(data)
	s.more.Signal()
}

func (s *small) forget(i *item) {
	s.bytes -= len(s.data[i])
	delete(s.data, i)
	i.image.small = false
}

func (s *imageSet) smallOf(i *item) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.small.data[i]
}

// flushSmall writes small data to their blocks in batches, until the disk is closed. Data that have been replaced by
// then are never written.
func (s *imageSet) flushSmall() {
	for {
		items := s.nextSmallBatch()
		if items == nil {
			return
		}
		for len(items) > 0 {
			n := 1
			for n < len(items) && s.blocks.follows(items[n-1].Place, items[n].Place) {
				n++
			}
			s.flushSmallRun(items[:n])
			items = items[n:]
		}
		if !concurrent.Sleep(s.life.ctx, smallFlushInterval) {
			return
		}
	}
}

// nextSmallBatch waits for small data, and returns their items sorted by place, or nil if the disk is being closed. The
// items stay in use until they are flushed.
func (s *imageSet) nextSmallBatch() (items []*item) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.small.data) == 0 {
		if s.life.isClosed() {
			return nil
		}
		s.small.more.Wait()
	}
	items = make([]*item, 0, len(s.small.data))
	for i := range s.small.data {
		if i.image.uses == 0 { // a copy of the item was the last to use it
			s.small.forget(i)
			continue
		}
		items = append(items, i)
		s.use(i, 1)
	}
	slices.SortFunc(items, func(a, b *item) int { return cmp.Compare(a.Place, b.Place) })
	return items
}

// flushSmallRun writes the data of items whose blocks are adjacent.
func (s *imageSet) flushSmallRun(items []*item) {
	size := smallestBlock << items[0].Place.class()
	for some := range slices.Chunk(items, smallFlushBytes/size) {
		pages := buffer.Get(len(some) * size)
		for n, i := range some {
			block := pages[n*size : (n+1)*size]
			clear(block[copy(block, s.smallOf(i)):])
		}
		err := s.blocks.write(some[0].Place, pages, 0)
		if err == nil {
			buffer.Put(pages) // after an error the kernel may still use it
		} else if !errors.Is(err, syscall.ENOSPC) {
			s.life.fail(err)
		}
		s.mu.Lock()
		for _, i := range some {
			if err == nil { // otherwise the next batch retries
				s.small.forget(i)
			}
			s.use(i, -1)
		}
		s.mu.Unlock()
	}
}
