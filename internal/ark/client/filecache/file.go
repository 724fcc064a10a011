package filecache

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// file is an inode that is open.
type file struct {
	c       *Cache
	id      namespace.Inode
	core    *client.File
	ctx     context.Context // for write-back and read-ahead
	handles int             // guarded by Cache.mu

	exclusive concurrent.Semaphore // serializes sync, truncate and changes of writers
	writers   int                  // handles that are open for writing; guarded by exclusive
	appending concurrent.Semaphore // serializes the reservation of ranges for appended data
	locking   concurrent.Semaphore
	order     appendOrder
	syncing   atomic.Bool   // in the background
	timeouts  atomic.Uint64 // of write-backs and reports
	edits     atomic.Uint64 // local changes; each invalidates earlier read-ahead data

	mu       sync.Mutex // guards the fields below
	dirty    writeBack
	tail     []byte    // appended data that has no range yet
	placing  int64     // appended bytes whose range is being reserved
	guessed  int64     // where those would end, while they are being written without a reservation; or 0
	modified time.Time // of the last write, until it is reported
	since    time.Time // of the first unreported write
	failures uint64    // of write-back
	failure  error     // the last
	loss     *loss     // nil unless a failure is being dealt with
	lockers  map[client.LockOwner]*Handle
}

func newFile(c *Cache, core *client.File, writes bool) *file {
	f := &file{c: c, id: core.Attr().ID, core: core, ctx: c.ctx, handles: 1, exclusive: make(concurrent.Semaphore, 1)}
	f.appending, f.locking, f.dirty.f = make(concurrent.Semaphore, 1), make(concurrent.Semaphore, 1), f
	if writes {
		f.writers = 1
	}
	return f
}

// reopen prepares the file for another handle, given the current attributes.
func (f *file) reopen(ctx context.Context, current namespace.Attr, writes bool) error {
	if f.core.Observe(current); !writes {
		return nil
	}
	if err := f.awaitTrim(ctx); err != nil {
		return err
	}
	if err := f.exclusive.Acquire(ctx); err != nil {
		return err
	}
	defer f.exclusive.Unlock()
	var err error
	if f.writers == 0 {
		err = f.core.StartWriting(ctx)
	} else {
		err = f.core.CatchUp(ctx)
	}
	if err == nil {
		f.writers++
	}
	return err
}

// stopWriting removes a writer.
func (f *file) stopWriting() {
	_ = f.awaitTrim(f.c.ctx) // on failure, closing the file trims the rest
	if f.exclusive.Acquire(f.c.ctx) != nil {
		return
	}
	defer f.exclusive.Unlock()
	if f.writers--; f.writers == 0 {
		f.core.StopWriting()
		f.mu.Lock()
		defer f.mu.Unlock()
		f.modified = time.Time{}
	}
}

// attr returns the attributes, including local writes.
func (f *file) attr() namespace.Attr {
	f.mu.Lock()
	defer f.mu.Unlock()
	a := f.core.Attr()
	a.Length = f.endLocked() + f.placing
	if f.guessed != 0 { // the length may have them already
		a.Length = max(f.endLocked(), f.guessed)
	}
	a.Length += int64(len(f.tail))
	if !f.modified.IsZero() {
		a.Modified, a.ModifiedNs = unixmode.SplitTime(f.modified)
		a.Changed, a.Holes = max(a.Changed, f.modified.UnixMilli()), 0
	}
	return a
}

// placed is attr without the appended data that have no range yet.
func (f *file) placed() namespace.Attr {
	f.mu.Lock()
	defer f.mu.Unlock()
	a := f.core.Attr()
	a.Length = f.endLocked()
	return a
}

// current reports whether nothing is known to have changed the data since file.edits and Attr.Edits had these values.
func (f *file) current(edits [2]uint64) bool {
	return f.edits.Load() == edits[0] && f.core.Unchanged(edits[1])
}

// touchLocked notes a write.
func (f *file) touchLocked() {
	now := time.Now()
	if f.modified.IsZero() {
		f.since = now
	}
	f.modified = now
	f.edits.Add(1)
}

// sync writes back and reports all data written so far. If there was any, it also applies set, which may be nil, and
// returns true. A failed write-back is returned by the handles, not by sync.
func (f *file) sync(ctx context.Context, set *namespace.Update) (applied bool, err error) {
	timeouts := f.timeouts.Load()
	if err := f.exclusive.Acquire(ctx); err != nil {
		return false, err
	}
	defer f.exclusive.Unlock()
	if f.timeouts.Load() != timeouts { // queued callers share a timeout, instead of each waiting in turn
		return false, client.ErrUnknown
	}
	if applied, err = f.syncExclusive(ctx, set); errors.Is(err, client.ErrUnknown) && ctx.Err() == nil {
		f.timeouts.Add(1)
	}
	return applied, err
}

// syncExclusive is sync for a caller that holds f.exclusive.
func (f *file) syncExclusive(ctx context.Context, set *namespace.Update) (applied bool, err error) {
	f.mu.Lock()
	modified, timeouts := f.modified, f.timeouts.Load()
	f.mu.Unlock()
	if modified.IsZero() {
		return false, nil
	}
	var all namespace.Update
	if set != nil {
		all = *set
	}
	if all.Modified == nil {
		ms, ns := unixmode.SplitTime(modified)
		all.Modified, all.ModifiedNs = &ms, ns
	}
	reported, err := f.commitTail(ctx, &all)
	if err != nil {
		return false, err
	}
	only := f.dirty.attach(&all)
	if err := f.flushAndComplete(ctx); err != nil {
		return false, err
	}
	if f.timeouts.Load() != timeouts {
		return false, client.ErrUnknown
	}
	reported = reported || only != nil && only.reported
	if !reported || f.core.Unreported() {
		if err := f.core.Sync(ctx, &all); err != nil {
			return false, err
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.since = time.Now(); f.modified.Equal(modified) && !f.core.Unreported() && f.dirty.bytes == 0 && len(f.tail) == 0 && f.placing == 0 {
		f.modified = time.Time{}
	}
	return true, nil
}

// syncIfDue starts a background sync if the file is idle, or has been dirty for maxAge.
func (f *file) syncIfDue() {
	f.mu.Lock()
	due := !f.modified.IsZero() && (time.Since(f.modified) > idleAfter || time.Since(f.since) > maxAge)
	f.mu.Unlock()
	if due && !f.core.Lost() && !f.syncing.Swap(true) {
		go func() {
			defer f.syncing.Store(false)
			_, _ = f.sync(f.c.ctx, nil) // a later tick retries, and Handle.Sync returns any error
		}()
	}
}

func (f *file) truncate(ctx context.Context, h *Handle, length int64, set *namespace.Update) error {
	if err := f.exclusive.Acquire(ctx); err != nil {
		return err
	}
	defer f.exclusive.Unlock()
	if _, err := f.syncExclusive(ctx, nil); err != nil {
		return err
	}
	if err := f.awaitTrim(ctx); err != nil {
		return err
	}
	if err := h.failure(); err != nil && length > f.placed().Length { // the program may count on the bytes that are lost
		return err
	}
	defer f.edits.Add(1)
	f.order.reset()
	return f.core.Truncate(ctx, length, set)
}
