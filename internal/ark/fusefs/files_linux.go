package fusefs

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/filecache"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

// files serves the requests about open files.
type files struct{ m *mount }

type handle struct {
	*filecache.Handle
	id          namespace.Inode
	wrote       atomic.Bool // since the last sync
	interrupted atomic.Bool // its caller has given up waiting for write-back
}

func accessOf(flags uint32) filecache.Access {
	writes := flags&syscall.O_ACCMODE != syscall.O_RDONLY
	return filecache.Access{Writes: writes, Appends: writes && flags&syscall.O_APPEND != 0}
}

func (f files) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	m, id := f.m, node(&in.InHeader)
	return m.serve(cancel, &in.InHeader, func(ctx context.Context) error {
		before, asked := m.known.get(id), time.Now()
		h, err := m.cache.Open(ctx, id, accessOf(in.Flags))
		if err != nil {
			return err
		}
		a := h.Attr()
		m.known.fetched(a, asked)
		m.retries.extend(in.Pid, asked)
		cachedName := asked.Sub(before.lookedAt) < m.cfg.CacheTimeout+retryWindow || before.lookedAt.IsZero() && a.Names == 0
		if cachedName && before.looked != versionOf(&a) && m.retries.first(in.Pid) {
			h.Close()
			return syscall.ESTALE
		}
		m.retries.over(in.Pid)
		if before.hasPages || before.looked != versionOf(&a) {
			f.revalidate(h, &a)
			out.OpenFlags = fuse.FOPEN_KEEP_CACHE
		}
		f.opened(h, &a, out)
		return nil
	})
}

// revalidate has the kernel drop a file's pages, unless they are as good as the attributes that were just fetched.
func (f files) revalidate(h *filecache.Handle, a *namespace.Attr) {
	if i := f.m.known.get(a.ID); !i.hasPages || !h.Unchanged(i.pages) {
		f.m.dropPages(a.ID, a.Edits)
	}
}

func (f files) opened(h *filecache.Handle, a *namespace.Attr, out *fuse.OpenOut) {
	f.m.known.with(a.ID, func(i *inode) { i.pages, i.hasPages = a.Edits, true })
	if h.Access().Appends { // the kernel does not know where the data will go
		out.OpenFlags |= fuse.FOPEN_DIRECT_IO
	}
	out.Fh = f.m.open.add(&handle{Handle: h, id: a.ID})
}

func (f files) Create(cancel <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	m := f.m
	return m.serve(cancel, &in.InHeader, func(ctx context.Context) error {
		cmd, asked := makeCommand(&in.InHeader, name, wire.Node{}, in.Mode), time.Now()
		cmd.Flags = wire.Opens
		h, changed, err := m.cache.Create(ctx, cmd, accessOf(in.Flags))
		if errors.Is(err, fs.ErrExist) && in.Flags&syscall.O_EXCL == 0 {
			return syscall.ESTALE // another client was first: the kernel looks the name up again, and checks its permissions
		}
		if err != nil {
			return err
		}
		for _, a := range changed {
			m.known.changed(a, asked)
		}
		a := h.Attr()
		m.enter(a, asked, &out.EntryOut)
		if name == "" {
			out.Nlink = 1 // the kernel takes it away
		}
		f.opened(h, &a, &out.OpenOut)
		return nil
	})
}

func (f files) Tmpfile(cancel <-chan struct{}, in *fuse.CreateIn, out *fuse.CreateOut) fuse.Status {
	return f.Create(cancel, in, "", out)
}

// with carries out a request for an open file.
func (m *mount) with(cancel <-chan struct{}, in *fuse.InHeader, fh uint64, do func(context.Context, *handle) error) fuse.Status {
	h := m.open.get(fh)
	if h == nil {
		return fuse.EBADF
	}
	status := m.serve(cancel, in, func(ctx context.Context) error { return do(ctx, h) })
	if status == fuse.EINTR {
		h.interrupted.Store(true)
	}
	return status
}

func (f files) Read(cancel <-chan struct{}, in *fuse.ReadIn, buf []byte) (result fuse.ReadResult, status fuse.Status) {
	status = f.m.with(cancel, &in.InHeader, in.Fh, func(ctx context.Context, h *handle) error {
		n, err := h.Read(ctx, buf[:min(len(buf), int(in.Size))], int64(in.Offset))
		result = fuse.ReadResultData(buf[:n])
		return err
	})
	return result, status
}

func (f files) Write(cancel <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	status := f.m.with(cancel, &in.InHeader, in.Fh, func(ctx context.Context, h *handle) error {
		if in.WriteFlags&fuse.WRITE_KILL_SUIDGID != 0 {
			if err := f.dropPrivileges(ctx, h); err != nil {
				return err
			}
		}
		h.wrote.Store(true)
		if h.Access().Appends && in.Flags&syscall.O_APPEND != 0 && in.WriteFlags&fuse.WRITE_CACHE == 0 {
			return h.Append(ctx, data)
		}
		return h.Write(ctx, data, int64(in.Offset))
	})
	if !status.Ok() {
		return 0, status
	}
	return uint32(len(data)), fuse.OK
}

func (f files) dropPrivileges(ctx context.Context, h *handle) error {
	old, asked := h.Attr().Mode, time.Now()
	if withoutPrivileges(old) == old {
		return nil
	}
	a, err := f.m.cache.SetAttr(ctx, h.id, &namespace.Update{Mode: new(withoutPrivileges(old))})
	if err == nil {
		f.m.known.changed(a, asked)
		_ = f.m.server.InodeNotify(uint64(h.id), -1, 0) // then the kernel has no attributes
	}
	return err
}

// sync makes what has been written durable, and keeps the attributes that result.
func (f files) sync(ctx context.Context, h *handle) error {
	wrote, asked := h.wrote.Swap(false), time.Now()
	err := h.Sync(ctx)
	switch {
	case err != nil && wrote:
		h.wrote.Store(true)
	case wrote:
		f.m.known.changed(h.Attr(), asked)
	}
	return err
}

func (f files) Fsync(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return f.m.with(cancel, &in.InHeader, in.Fh, f.sync)
}

// Flush comes with each close(2).
func (f files) Flush(cancel <-chan struct{}, in *fuse.FlushIn) fuse.Status {
	return f.m.with(cancel, &in.InHeader, in.Fh, func(ctx context.Context, h *handle) (err error) {
		if h.interrupted.Swap(false) { // a program that is trying to end is not kept from it
			var stop context.CancelFunc
			ctx, stop = context.WithTimeout(ctx, signalGrace)
			defer stop()
		}
		if h.Access().Writes {
			err = f.sync(ctx, h)
		}
		if err = cmp.Or(err, h.UnlockAll(ctx, in.LockOwner)); err != nil && ctx.Err() != nil {
			return syscall.EINTR
		}
		return err
	})
}

// Release comes after the last close(2) or munmap(2), and nobody waits for it.
func (f files) Release(_ <-chan struct{}, in *fuse.ReleaseIn) {
	h := f.m.open.remove(in.Fh)
	if h == nil {
		return
	}
	if h.wrote.Load() {
		_ = f.sync(f.m.client.Context(), h) // the cache logs what is lost
	}
	a, i := h.Attr(), f.m.known.get(h.id)
	good := i.hasPages && h.Unchanged(i.pages)
	f.m.known.with(h.id, func(now *inode) {
		if now.pages == i.pages {
			now.pages, now.hasPages = a.Edits, good
		}
		if now.attr.Edits < a.Edits || !good { // the attributes must not go back when the file is no longer open
			now.attr, now.fetched, now.changed = a, time.Time{}, time.Now()
		}
	})
	h.Close()
}

func (f files) Fallocate(cancel <-chan struct{}, in *fuse.FallocateIn) fuse.Status {
	if in.Mode != 0 {
		return fuse.Status(syscall.EOPNOTSUPP)
	}
	return f.m.with(cancel, &in.InHeader, in.Fh, func(ctx context.Context, h *handle) error {
		asked := time.Now()
		err := h.Extend(ctx, int64(in.Offset+in.Length))
		if err == nil {
			f.m.known.changed(h.Attr(), asked)
		}
		return err
	})
}
