package fusefs

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/metadata/namespace"
)

// files serves the requests about open files.
type files struct{ m *mount }

type handle struct {
	*filecache.Handle
	id          namespace.Inode
	file        *openFile
	uncached    bool        // it bypasses the page cache
	synchronous bool        // it was opened with O_SYNC or O_DSYNC
	wrote       atomic.Bool // since the last sync
	interrupted atomic.Bool // the caller of its last request has given up waiting
}

// withHandle serves a request on an open file.
func (m *mount) withHandle(cancel <-chan struct{}, in *fuse.InHeader, fh uint64, do func(context.Context, *handle) error) fuse.Status {
	h := m.open.get(fh)
	if h == nil {
		return fuse.EBADF
	}
	return m.serve(cancel, in, func(ctx context.Context) error {
		err := do(ctx, h)
		h.interrupted.Store(err != nil && ctx.Err() != nil)
		if err != nil && h.Access().Writes {
			m.invalidateNow(h.id, -1, 0) // the kernel's length may include lost data
		}
		return err
	})
}

func (f files) Read(cancel <-chan struct{}, in *fuse.ReadIn, buf []byte) (result fuse.ReadResult, status fuse.Status) {
	var refusal fuse.Status
	status = f.m.withHandle(cancel, &in.InHeader, in.Fh, func(ctx context.Context, h *handle) error {
		start := f.m.beginRead(h.id)
		v, err := f.read(ctx, h, in, buf[:min(len(buf), int(in.Size))])
		if err != nil {
			return err
		}
		refusal = f.m.acceptRead(ctx, h, in, start, (&readResult{v}).Size())
		if refusal.Ok() {
			result = &readResult{v}
		} else {
			v.Release()
		}
		return nil
	})
	return result, cmp.Or(status, refusal)
}

func (f files) read(ctx context.Context, h *handle, in *fuse.ReadIn, buf []byte) (filecache.View, error) {
	if err := f.m.stop.check(h.file.state().writers > 0); err != nil {
		return filecache.View{}, err
	}
	if in.Flags&syscall.O_DIRECT != 0 {
		return h.ViewDirect(ctx, buf, int64(in.Offset))
	}
	if h.uncached { // the kernel has not checked the attributes
		if _, _, err := f.m.stat(ctx, h.id); err != nil {
			return filecache.View{}, err
		}
	}
	return h.View(ctx, buf, int64(in.Offset))
}

// readResult lets package fusedev pass data that were read ahead to the kernel without copying them.
type readResult struct{ filecache.View }

func (r *readResult) Slices() ([][]byte, fuse.Status) { return r.Parts, fuse.OK }
func (r *readResult) Done()                           { r.Release() }

func (r *readResult) Size() (n int) {
	for _, part := range r.Parts {
		n += len(part)
	}
	return n
}

func (r *readResult) Bytes([]byte) ([]byte, fuse.Status) { return slices.Concat(r.Parts...), fuse.OK }

// Write copies data into the file cache. They are durable after Fsync or Flush, or on return if needsSync.
func (f files) Write(cancel <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	status := f.m.withHandle(cancel, &in.InHeader, in.Fh, func(ctx context.Context, h *handle) error {
		if in.WriteFlags&fuse.WRITE_CACHE != 0 {
			return f.writeBack(ctx, h, data, int64(in.Offset))
		}
		f.m.beginChange(h.id, in.Pid)
		defer f.m.endChange(h.id, in.Pid)
		return f.write(ctx, h, in, data)
	})
	if !status.Ok() {
		return 0, status
	}
	return uint32(len(data)), fuse.OK
}

func (f files) write(ctx context.Context, h *handle, in *fuse.WriteIn, data []byte) error {
	if in.WriteFlags&fuse.WRITE_KILL_SUIDGID != 0 {
		if err := f.dropPrivileges(ctx, h); err != nil {
			return err
		}
	}
	if err := f.m.stop.check(true); err != nil {
		return err
	}
	h.wrote.Store(true)
	defer f.m.noteExtension(h.id, int64(in.Offset)+int64(len(data))) // only when reads find the data
	if in.Flags&syscall.O_APPEND != 0 {
		return f.append(ctx, h, in, data)
	}
	if err := h.Write(ctx, data, int64(in.Offset)); err != nil || !needsSync(h, in) {
		return err
	}
	return f.sync(ctx, h)
}

// writeBack takes pages that have been modified through a map.
func (f files) writeBack(ctx context.Context, h *handle, data []byte, off int64) (err error) {
	f.m.stop.writeBacks.Add(1)
	f.m.stop.inFlight.Add(1)
	defer func() {
		if f.m.stop.begun.Load() {
			f.m.cache.NoteLost(h.id, err)
		}
		f.m.stop.inFlight.Add(-1)
	}()
	if h.file.maps.noteWriteBack(h, namespace.Range{Start: off, End: off + int64(len(data))}) {
		if err := h.Locks().Claim(ctx); err != nil {
			return f.m.explainClaim(h, err)
		}
	}
	// A map can't extend a file, but the kernel may not know yet that another host has shortened it.
	data = data[:max(0, min(int64(len(data)), h.Attr().Length-off))]
	if len(data) == 0 {
		return nil
	}
	h.wrote.Store(true)
	return h.Write(ctx, data, off)
}

// needsSync reports whether a write must be durable, and the kernel may not send an fsync for it. It sends none for
// asynchronous direct I/O, or for a descriptor that was opened to bypass its cache.
func needsSync(h *handle, in *fuse.WriteIn) bool {
	return in.Flags&syscall.O_DSYNC != 0 && (in.Flags&syscall.O_DIRECT != 0 || h.uncached)
}

// append appends data and does the invalidation and sync that the kernel omits for a descriptor that bypasses its
// cache.
func (f files) append(ctx context.Context, h *handle, in *fuse.WriteIn, data []byte) error {
	if err := h.AppendPart(ctx, data, int64(in.Offset)); err != nil {
		return err
	}
	if !h.uncached { // fcntl has set the flag, and the kernel keeps the pages locked until the reply
		go f.m.kernel.Invalidate(uint64(h.id), int64(in.Offset), int64(len(data)))
	} else if f.m.stalls.await(ctx, h.id, opRead) == nil {
		f.m.kernel.Invalidate(uint64(h.id), int64(in.Offset), int64(len(data))) // Linux before 6.6 keeps the last page
	}
	if in.Flags&syscall.O_DSYNC == 0 {
		return nil
	}
	err := f.sync(ctx, h)
	if err != nil && ctx.Err() != nil {
		return syscall.EIO // after EINTR the program would append the data again
	}
	return err
}

func (f files) dropPrivileges(ctx context.Context, h *handle) error {
	old, requested := h.Attr().Mode, time.Now()
	if unixmode.WithoutPrivileges(old) == old {
		return nil
	}
	a, err := f.m.cache.SetAttr(ctx, h.id, &namespace.Update{Mode: new(unixmode.WithoutPrivileges(old))})
	if err == nil {
		f.m.inodes.changed(a, requested)
		f.m.invalidateNow(h.id, -1, 0)
	}
	return err
}

// sync makes what has been written durable, and caches the resulting attributes.
func (f files) sync(ctx context.Context, h *handle) error {
	wrote, requested := h.wrote.Swap(false), time.Now()
	err := h.Sync(ctx)
	switch {
	case err != nil && wrote:
		h.wrote.Store(true)
	case wrote:
		f.m.inodes.changed(h.Reported(), requested)
		f.m.invalidateNow(h.id, -1, 0) // the kernel may have a provisional change time
	}
	return err
}

func (f files) Fsync(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return f.m.withHandle(cancel, &in.InHeader, in.Fh, f.sync)
}

// Flush is called for each close(2). It syncs like Fsync, and releases the caller's locks.
func (f files) Flush(cancel <-chan struct{}, in *fuse.FlushIn) fuse.Status {
	return f.m.withHandle(cancel, &in.InHeader, in.Fh, func(ctx context.Context, h *handle) (err error) {
		if h.interrupted.Load() { // do not block a program that is trying to exit
			var stop context.CancelFunc
			ctx, stop = context.WithTimeout(ctx, signalGrace)
			defer stop()
		}
		if h.Access().Writes {
			err = f.sync(ctx, h)
		}
		owner := client.LockOwner{ID: in.LockOwner}
		if h.Locks().Holds(owner) {
			f.m.syncDatabase(ctx, h)
		}
		if err = cmp.Or(err, h.Unlock(ctx, owner.All())); err != nil && ctx.Err() != nil {
			return syscall.EINTR
		}
		return err
	})
}

// Release is called after the last close(2) or munmap(2). No process waits for it.
func (f files) Release(_ <-chan struct{}, in *fuse.ReleaseIn) {
	h := f.m.open.remove(in.Fh)
	if h == nil {
		return
	}
	f.m.files.remove(h)
	if h.Access().Writes {
		go f.release(h) // during an outage it would use up the kernel's background requests
	} else {
		f.release(h)
	}
}

func (f files) release(h *handle) {
	if h.wrote.Load() {
		_ = f.sync(f.m.client.Context(), h) // the cache logs what is lost
	}
	f.m.syncDatabase(f.m.client.Context(), h) // for the locks of the open file description
	a, pages := h.Reported(), f.m.nodes.pages(h.id)
	if h.Unchanged(pages) {
		f.m.nodes.advancePages(h.id, pages, a.Edits)
	}
	f.m.inodes.with(h.id, func(now *inode) {
		if newer(&a, &now.attr) { // the attributes must not regress once the file is closed
			now.attr, now.fetched, now.changed = a, time.Time{}, time.Now()
		}
	})
	h.Close()
	f.m.inodes.unpin(h.id)
}

func (f files) Fallocate(cancel <-chan struct{}, in *fuse.FallocateIn) fuse.Status {
	if in.Mode != 0 {
		return fuse.Status(syscall.EOPNOTSUPP)
	}
	return f.m.withHandle(cancel, &in.InHeader, in.Fh, func(ctx context.Context, h *handle) error {
		f.m.beginChange(h.id, in.Pid)
		defer f.m.endChange(h.id, in.Pid)
		if err := f.m.point.checkSpace(ctx, h.Attr(), int64(in.Offset), int64(in.Offset+in.Length)); err != nil {
			return err
		}
		requested := time.Now()
		err := h.Extend(ctx, int64(in.Offset+in.Length))
		if err == nil {
			f.m.inodes.changed(h.Reported(), requested)
			f.m.noteExtension(h.id, int64(in.Offset+in.Length))
		}
		return err
	})
}
