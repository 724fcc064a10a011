package filecache

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Handle is an open file description.
//
// When a write-back fails, all open handles return its error from Write, Append and Sync from then on: the data is not
// durable, however often it is synced.
type Handle struct {
	f        *file
	how      Access
	failures uint64      // file.failures when the handle was opened
	locked   atomic.Bool // it has taken a lock at some time
	stream   stream
	direct   stream // for ViewDirect

	refreshed atomic.Pointer[time.Time] // when ViewDirect last asked for the attributes
}

func (c *Cache) newHandle(f *file, how Access) *Handle {
	h := &Handle{f: f, how: how}
	h.stream.f, h.direct.f, h.direct.validates = f, f, true
	f.mu.Lock()
	if h.failures = f.failures; f.loss != nil && how.Writes { // the loss occurred while the file was being opened
		h.failures--
	}
	f.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.handles[h] = struct{}{}
	return h
}

// Access returns the mode in which the handle was opened.
func (h *Handle) Access() Access { return h.how }

// Attr returns the latest attributes, including local writes.
func (h *Handle) Attr() namespace.Attr { return h.f.attr() }

// Reported returns the latest attributes as the metadata servers have sent them.
func (h *Handle) Reported() namespace.Attr { return h.f.core.Reported() }

// Locks returns the locks that are held on the file. Change them only through the handle.
func (h *Handle) Locks() *client.Locks { return h.f.core.Locks() }

// Preload is [client.File.Preload].
func (h *Handle) Preload(r *wire.QueryResult) { h.f.core.Preload(r) }

// WillReplace is [client.File.WillReplace].
func (h *Handle) WillReplace(length int64) { h.f.core.WillReplace(length) }

// Unchanged reports whether only successful local writes have changed the data since Attr.Edits was edits.
func (h *Handle) Unchanged(edits uint64) bool {
	h.f.mu.Lock()
	defer h.f.mu.Unlock()
	return h.f.failures == 0 && h.f.core.Unchanged(edits)
}

// lost returns client.ErrSession if the handle depends on a session that has ended.
func (h *Handle) lost() error {
	if (h.how.Writes || h.locked.Load()) && h.f.core.Lost() {
		return client.ErrSession
	}
	return nil
}

// failureAfterTrim is like failure, but first waits until the file has the length from which a program may resume.
func (h *Handle) failureAfterTrim(ctx context.Context) error {
	err := h.failure()
	if err != nil && !errors.Is(err, client.ErrUnknown) { // do not wait again after a timeout
		_ = h.f.awaitTrim(ctx)
	}
	return err
}

// failure returns why the handle's writes are not durable; nil if nothing is known to be wrong.
func (h *Handle) failure() error {
	h.f.mu.Lock()
	defer h.f.mu.Unlock()
	return h.failureLocked()
}

func (h *Handle) failureLocked() error {
	if h.f.failures != h.failures {
		return h.f.failure
	}
	return h.lost()
}

// Read fills p, or as much of it as the file has.
func (h *Handle) Read(ctx context.Context, p []byte, off int64) (int, error) {
	v, err := h.View(ctx, p, off)
	defer v.Release()
	n := 0
	for _, part := range v.Parts {
		n += copy(p[n:], part)
	}
	return n, err
}

// View is like Read, but leaves data that were read ahead where they are. It uses p for the others.
func (h *Handle) View(ctx context.Context, p []byte, off int64) (View, error) {
	return h.view(ctx, p, off, &h.stream)
}

// ViewDirect is like View, but sees all that other clients have synced.
func (h *Handle) ViewDirect(ctx context.Context, p []byte, off int64) (View, error) {
	asked, now, a := h.refreshed.Load(), time.Now(), h.f.placed()
	mayBeShared := a.Shared && !a.ReadOnly || asked == nil || now.Sub(*asked) >= namespace.UnsharedMs*time.Millisecond
	if a.Inline || mayBeShared || off+int64(len(p)) > a.Length { // otherwise the chunks reveal any change
		if err := h.f.core.Refresh(ctx); err != nil {
			return View{}, err
		}
		h.refreshed.Store(&now)
	}
	return h.view(ctx, p, off, &h.direct)
}

func (h *Handle) view(ctx context.Context, p []byte, off int64, s *stream) (View, error) {
	f := h.f
	if err := h.lost(); err != nil {
		return View{}, err
	}
	if err := f.placeTail(ctx); err != nil {
		return View{}, err
	}
	a := f.placed()
	if p = p[:max(0, min(int64(len(p)), a.Length-off))]; len(p) == 0 {
		return View{}, nil
	}
	v, err := s.read(ctx, p, off, &a)
	v.shorten(f.placed().Length - off) // a read may find that the file has been truncated
	return v, err
}

// read fills p from the servers.
func (f *file) read(ctx context.Context, p []byte, off int64) error {
	if err := f.dirty.flush(ctx, off, off+int64(len(p))); err != nil {
		return err
	}
	for size := f.core.ChunkBytes(); len(p) > 0; {
		n := min(int64(len(p)), size-off%size)
		if err := f.core.Read(ctx, uint32(off/size), off%size, p[:n]); err != nil {
			return err
		}
		p, off = p[n:], off+n
	}
	return nil
}

// Write writes at an offset. The data are durable after Sync.
func (h *Handle) Write(ctx context.Context, p []byte, off int64) error {
	if off < 0 || off > h.f.core.ChunkBytes()<<32-int64(len(p)) {
		return namespace.TooLarge
	}
	if err := h.f.placeTail(ctx); err != nil {
		return err
	}
	return h.write(ctx, off+int64(len(p)), func(f *file) { f.dirty.putLocked(p, off) })
}

// Append writes at the end of the file, wherever that is when the data are written back.
func (h *Handle) Append(ctx context.Context, p []byte) error {
	h.f.mu.Lock()
	gathered := len(h.f.tail) >= appendBytes
	h.f.mu.Unlock()
	if gathered {
		if err := h.f.placeTail(ctx); err != nil {
			return err
		}
	}
	return h.write(ctx, h.Attr().Length+int64(len(p)), func(f *file) {
		f.tail = append(f.tail, p...)
		f.c.dirty.Add(int64(len(p)))
	})
}

// write calls put with the file locked, when there is room for data up to an offset. While the disks are full it also waits for the write-back:
// many programs, and all shells, check only write(2).
func (h *Handle) write(ctx context.Context, end int64, put func(*file)) error {
	f := h.f
	if !h.how.Writes {
		return fs.ErrInvalid
	}
	if err := f.core.Admit(ctx, end, h.Sync); err != nil {
		return err
	}
	if err := f.dirty.admit(ctx); err != nil {
		return err
	}
	if err := h.change(put); err != nil {
		return cmp.Or(h.failureAfterTrim(ctx), err)
	}
	if !f.c.full.Load() {
		return nil
	}
	if f.placeTail(ctx) == nil {
		_ = f.dirty.flush(ctx, 0, -1) // after an interrupt the data are buffered, as usual
	}
	return h.failureAfterTrim(ctx)
}

// change calls put with the file locked, unless the cache is closed or the handle has failed.
func (h *Handle) change(put func(*file)) error {
	f := h.f
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.c.closed.Load() {
		return ErrClosed
	}
	if err := h.failureLocked(); err != nil {
		return err
	}
	put(f)
	f.touchLocked()
	return nil
}

// Sync returns when all that has been written to the file is durable, and other clients that open it will see it.
func (h *Handle) Sync(ctx context.Context) error {
	if err := h.failureAfterTrim(ctx); err != nil { // Close or the periodic sync reports what was written
		return err
	}
	_, err := h.f.sync(ctx, nil)
	if failure := h.failureAfterTrim(ctx); failure != nil {
		return failure
	}
	return err
}

// Truncate sets the file's length, and applies set, which may be nil.
func (h *Handle) Truncate(ctx context.Context, length int64, set *namespace.Update) error {
	if err := h.lost(); err != nil {
		return err
	}
	return h.f.truncate(ctx, h, length, set)
}

// Extend grows the file to at least length. It reserves no space.
func (h *Handle) Extend(ctx context.Context, length int64) error {
	if err := h.Sync(ctx); err != nil || h.Attr().Length >= length {
		return err
	}
	defer h.f.edits.Add(1)
	return h.f.core.Extend(ctx, length)
}

// Close syncs, releases the locks that were last set through the handle, and closes it. Call Sync first to learn
// whether the data is durable.
func (h *Handle) Close() {
	f, c := h.f, h.f.c
	h.stream.drop()
	h.direct.drop()
	if h.how.Writes {
		_, _ = f.sync(c.ctx, nil) // on failure, the metadata servers trim the rest
	}
	h.releaseLocks()
	if h.how.Writes {
		f.stopWriting()
	}
	c.mu.Lock()
	delete(c.handles, h)
	c.mu.Unlock()
	c.release(f)
}
