package chunkstore

import (
	"errors"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"gopherwood/internal/platform/vfs"
)

// handles are the open handles of a file of blocks. Each does one operation at a time.
//
// The first one stays open. Further ones are opened only for concurrent operations, within a budget that a server's
// disks share, and closed when they are no longer needed. Without budget or descriptors, operations take turns on those
// that are open, and never fail for that.
type handles struct {
	open   func() (vfs.File, error)
	budget *semaphore.Weighted
	first  chan vfs.File

	writes, reads handlePool
	batches       handlePool // smaller, as the kernel limits the requests that all of them may have in flight
}

// handlePool has the further handles for one kind of operation.
type handlePool struct {
	slots chan struct{} // one for each operation in progress
	idle  chan vfs.File
	peak  atomic.Int32 // about the most operations at once since closeSpare
}

func newHandles(first vfs.File, open func() (vfs.File, error), budget *semaphore.Weighted) *handles {
	pool := func(n int) handlePool { return handlePool{slots: make(chan struct{}, n), idle: make(chan vfs.File, n)} }
	hs := &handles{open, budget, make(chan vfs.File, 1), pool(writesAtOnce), pool(readsAtOnce), pool(batchesAtOnce)}
	hs.first <- first
	return hs
}

// lend runs do with a handle.
func (hs *handles) lend(p *handlePool, do func(vfs.File) error) error {
	p.slots <- struct{}{}
	defer func() { <-p.slots }()
	if n := int32(len(p.slots)); n > p.peak.Load() {
		p.peak.Store(n)
	}
	h, home, err := hs.take(p)
	if err != nil {
		return err
	}
	defer func() { home <- h }()
	return do(h)
}

// take returns a handle, and where it has to be put back.
func (hs *handles) take(p *handlePool) (vfs.File, chan vfs.File, error) {
	select {
	case h := <-p.idle:
		return h, p.idle, nil
	case h := <-hs.first:
		return h, hs.first, nil
	default:
	}
	if hs.budget.TryAcquire(1) {
		h, err := hs.open()
		if err == nil {
			return h, p.idle, nil
		}
		hs.budget.Release(1)
		if !vfs.IsOutOfDescriptors(err) {
			return nil, nil, err
		}
	}
	select {
	case h := <-p.idle:
		return h, p.idle, nil
	case h := <-hs.first:
		return h, hs.first, nil
	}
}

func (hs *handles) pools() []*handlePool { return []*handlePool{&hs.writes, &hs.reads, &hs.batches} }

// closeIdle closes all but keep of a pool's idle handles. It does so in g, because the kernel takes tens of
// milliseconds for each handle with asynchronous I/O.
func (hs *handles) closeIdle(p *handlePool, keep int, g *errgroup.Group) {
	for range len(p.idle) - keep {
		select {
		case h := <-p.idle:
			g.Go(func() error {
				defer hs.budget.Release(1)
				return h.Close()
			})
		default: // an operation has taken it
		}
	}
}

// closeSpare closes the handles that were not needed since the last call. Otherwise a file that was busy once would
// keep the budget from the others.
func (hs *handles) closeSpare(g *errgroup.Group) {
	for _, p := range hs.pools() {
		hs.closeIdle(p, max(0, int(p.peak.Swap(0))-len(p.slots)), g)
	}
}

// close waits for the operations in progress, and closes the handles. No operation may follow.
func (hs *handles) close() error {
	var g errgroup.Group
	for _, p := range hs.pools() {
		for range cap(p.slots) {
			p.slots <- struct{}{}
		}
		hs.closeIdle(p, 0, &g)
	}
	return errors.Join((<-hs.first).Close(), g.Wait())
}
