package fusefs

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/platform/concurrent"
)

var errAborted = errors.New("the kernel has discarded any changes to memory maps that were not synced")

// stopping is the state of a mount that writes its data back for the last time.
type stopping struct {
	begun atomic.Bool // files are no longer opened for writing, and those that are get no further pages

	writeBacks atomic.Int64 // of mapped pages, that have begun
	inFlight   atomic.Int64 // those that have not ended
}

// Aborted precedes Close if the kernel has ended the connection without writing back its mapped pages.
func (fs *FS) Aborted() {
	for _, f := range fs.m.writableFiles() {
		fs.m.cache.NoteLost(f.id, errAborted)
	}
}

func (m *mount) writableFiles() []*openFile {
	return slices.DeleteFunc(m.files.list(), func(f *openFile) bool { return f.state().writers == 0 })
}

// Close writes back all that is dirty, including the pages of memory maps, and refuses further writes. Its error names
// the files that have lost data, also earlier while they were open. It gives up when ctx ends, or after
// filecache.CloseWait without progress. Files and locks are released when the client is closed.
func (fs *FS) Close(ctx context.Context) error {
	fs.m.stop.begun.Store(true)
	return fs.m.cache.Close(ctx)
}

// collectMappedPages takes all modified pages from the kernel. Invalidating a page writes it back, and as no further
// pages are read, programs can't modify it again.
func (m *mount) collectMappedPages(ctx context.Context) {
	writable := m.writableFiles()
	if len(writable) == 0 {
		return
	}
	for ctx.Err() == nil {
		before := m.stop.writeBacks.Load()
		var all errgroup.Group
		all.SetLimit(maxBackground)
		for _, f := range writable {
			invalidate := func() error { return m.invalidate(ctx, f.id, 0, 0) }
			all.Go(func() error { return concurrent.Call(ctx, invalidate) }) // it stops waiting when ctx ends
		}
		if all.Wait() != nil {
			break
		}
		// A page stays if it was modified again during its write-back. And before Linux 6.16, the kernel does not wait
		// for a write-back that it had already begun.
		time.Sleep(writeBackPause)
		if m.stop.writeBacks.Load() == before && m.stop.inFlight.Load() == 0 {
			return
		}
	}
	for _, f := range writable {
		m.cache.NoteLost(f.id, ctx.Err())
	}
}

// check refuses an access that could modify pages after they have been collected.
func (s *stopping) check(writable bool) error {
	if writable && s.begun.Load() {
		return filecache.ErrClosed
	}
	return nil
}
