package fusefs

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// pagesValid reports whether only this mount is known to have changed a file since the kernel's pages were read.
func (m *mount) pagesValid(h *handle) bool { return h.Unchanged(m.nodes.pages(h.id)) }

// revalidate invalidates the kernel's pages and attributes of a file, unless they are valid for the latest attributes.
// The kernel then fetches the length before it reads or seeks. The caller's request must hold no page.
func (m *mount) revalidate(ctx context.Context, h *handle) error {
	// This also waits for an invalidation in progress, which would make the kernel discard the attributes that it
	// fetches next.
	if err := h.file.dropping.Acquire(ctx, 1); err != nil {
		return err
	}
	defer h.file.dropping.Release(1)
	return m.dropStalePages(ctx, h)
}

// dropStalePages is revalidate for a caller that holds openFile.dropping.
func (m *mount) dropStalePages(ctx context.Context, h *handle) error {
	pages, a := m.nodes.pages(h.id), h.Attr()
	if h.Unchanged(pages) {
		return nil
	}
	last, lastErr := m.lastByte(ctx, h, a.Length)
	if err := m.invalidate(ctx, h.id, 0, 0); err != nil {
		return err
	}
	if len(last) > 0 {
		m.raiseLength(h.id, a.Length, last)
	}
	if lastErr == nil { // otherwise mount.refresh tries again, and the program's own read reports the error
		m.nodes.advancePages(h.id, pages, a.Edits)
	}
	return nil
}

// invalidate is fusedev.Conn.Invalidate for pages. The kernel first writes back those that were modified through a map.
// That call can't be interrupted, so invalidate waits for the slow requests which hold pages before it makes it.
func (m *mount) invalidate(ctx context.Context, id namespace.Inode, off, n int64) error {
	if err := m.stalls.await(ctx, id, opRead, opWrite); err != nil {
		return err
	}
	m.invalidateNow(id, off, n)
	return nil
}

// lastByte returns the last byte of a file that is longer than the kernel knows, or nothing.
func (m *mount) lastByte(parent context.Context, h *handle, length int64) ([]byte, error) {
	if length <= m.inodes.get(h.id).shown.length {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(parent, lastByteWait)
	defer cancel()
	last := make([]byte, 1)
	n, err := h.Read(ctx, last, length-1)
	return last[:n], err
}

// raiseLength tells the kernel that a file has grown. Page faults, splice(2) and asynchronous direct reads go by the
// length that it has, and do not fetch a new one. For a shorter length, see shortread_linux.go.
func (m *mount) raiseLength(id namespace.Inode, length int64, last []byte) {
	m.kernel.Store(uint64(id), length-1, last)
	m.invalidateNow(id, length-1, 1) // a local write may have changed that byte meanwhile
	m.inodes.with(id, func(i *inode) { i.shown.length = length })
}

// prepareRead adjusts the attributes that the kernel fetches before it reads an open file, and reports whether it may
// cache them. It drops the file's pages if the length or the modification time has changed.
func (m *mount) prepareRead(ctx context.Context, h *handle, out *fuse.Attr) (cacheable bool, err error) {
	shown, file := m.inodes.get(h.id).shown, h.file.state()
	switch valid, same := m.pagesValid(h), shown.modified == modifiedOf(out); {
	case !valid && same && shown.length == int64(out.Size): // another host has written it, and set its time back
		return true, m.revalidate(ctx, h)
	case valid && !same && shown != (shownAttr{}) && file.writers > 0 && file.uncached == 0:
		// The pages already have this mount's own writes. Programs never see this time, as it is not cached.
		out.Mtime, out.Mtimensec = shown.modified.seconds, shown.modified.nanoseconds
		return false, nil
	}
	return true, nil
}

// refresh keeps open files current for the accesses before which the kernel fetches no attributes, such as those
// through a map. It runs until the client is closed.
func (m *mount) refresh() {
	ctx := m.client.Context()
	for range concurrent.Ticks(ctx, refreshEvery) {
		files := m.files.list()
		m.fetchOldest(ctx, files)
		for _, f := range files {
			h := f.state().newest
			if h == nil || (m.pagesValid(h) && !f.maps.mayClaim(h)) {
				continue
			}
			// An invalidation would make the kernel discard a new length that it has yet to apply.
			if time.Since(m.inodes.get(f.id).resizing.shown) < refreshEvery/2 || !f.dropping.TryAcquire(1) {
				continue
			}
			go func() { // it may wait for a slow read of this file
				defer f.dropping.Release(1)
				_ = m.dropStalePages(ctx, h) // these fail only when the client is closed
				_ = m.probeMaps(ctx, h)
			}()
		}
	}
}

// fetchOldest fetches the attributes of those files whose time is half over, up to maxRefreshed.
func (m *mount) fetchOldest(ctx context.Context, files []*openFile) {
	due := make(map[*openFile]time.Time)
	for _, f := range files {
		if since := f.state().refreshed; time.Since(since) >= max(m.cfg.CacheTimeout/2, refreshEvery/2) {
			due[f] = since
		}
	}
	oldest := slices.SortedFunc(maps.Keys(due), func(a, b *openFile) int { return due[a].Compare(due[b]) })
	_ = m.fetch(ctx, oldest[:min(len(oldest), maxRefreshed)]) // programs get an error from their own requests
}

// fetch fetches the attributes of open files. It ignores those that no longer exist.
func (m *mount) fetch(ctx context.Context, files []*openFile) (err error) {
	lookups, requested := make([]client.Lookup, len(files)), time.Now()
	for i, f := range files {
		lookups[i].Query = wire.Query{Inode: f.id}
		f.noteRefreshed(requested)
	}
	m.client.LookupAll(ctx, lookups)
	for _, l := range lookups {
		if l.Err == nil {
			m.nodes.noteGeneration(l.Result.Generation)
			m.cache.Observe(m.inodes.fetched(l.Result.Attr, requested))
		} else if !errors.Is(l.Err, client.ErrStale) {
			err = l.Err
		}
	}
	return err
}
