package fusefs

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
)

// A database with shared memory locks one file, and relies on that for others beside it: SQLite neither locks nor
// syncs its write-ahead log. So all open files of the directory are passed on from one host to the next.

// syncDatabase precedes the release of a lock that may be the last one of a claim.
func (m *mount) syncDatabase(ctx context.Context, h *handle) {
	if !h.Locks().Claimed() {
		return
	}
	var syncs errgroup.Group
	syncs.SetLimit(maxBackground)
	for _, f := range m.files.beside(h.file) {
		if s := f.state(); s.writers > 0 {
			syncs.Go(func() error { return s.newest.Sync(ctx) })
		}
	}
	_ = syncs.Wait() // the files' own descriptors report errors
}

// mayTakeOver reports whether a file is part of a database that another host may have changed.
func (m *mount) mayTakeOver(h *handle) bool {
	if h.Attr().SharedMemory {
		m.sharesMemory.Store(true)
	}
	return m.sharesMemory.Load() && slices.ContainsFunc(m.files.beside(h.file), func(f *openFile) bool {
		other := f.state().newest
		return other != nil && other.Attr().SharedMemory && !other.Locks().Claimed()
	})
}

// revalidateDatabase follows a lock on such a file.
func (m *mount) revalidateDatabase(ctx context.Context, h *handle) error {
	files := m.files.beside(h.file)
	if err := m.fetch(ctx, files); err != nil {
		return err
	}
	for _, f := range files {
		if other := f.state().newest; other != nil {
			if err := m.revalidate(ctx, other); err != nil {
				return err
			}
		}
	}
	return nil
}
