package fusefs

import (
	"context"
	"errors"
	"io/fs"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/filecache"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

func accessOf(flags uint32) filecache.Access {
	writes := flags&syscall.O_ACCMODE != syscall.O_RDONLY
	return filecache.Access{Writes: writes, Appends: writes && flags&syscall.O_APPEND != 0}
}

func (f files) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	m, id := f.m, node(&in.InHeader)
	return m.serve(cancel, &in.InHeader, func(ctx context.Context) error {
		before, asked := m.known.get(id), time.Now()
		retried := m.retries.note(in.Pid, asked, noRetry) == resolving
		h, err := m.cache.Open(ctx, id, accessOf(in.Flags))
		if err != nil {
			return err
		}
		a := h.Attr()
		m.known.fetched(h.Reported(), asked)
		byName := asked.Sub(before.lookedAt) < m.cfg.CacheTimeout+retryWindow || before.lookedAt.IsZero() && a.Names == 0
		changed := before.looked != versionOf(&a)
		if changed && byName && !retried {
			h.Close()
			return syscall.ESTALE
		}
		if before.hasPages || changed || before.length != a.Length { // otherwise the kernel drops whatever pages it has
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
		asked := time.Now()
		retried := m.retries.note(in.Pid, asked, noRetry) != noRetry
		h, err := f.create(ctx, in, name)
		for errors.Is(err, fs.ErrExist) && in.Flags&syscall.O_EXCL == 0 { // another client was first
			if !retried {
				return syscall.ESTALE
			}
			if h, err = f.openExisting(ctx, in, name); errors.Is(err, fs.ErrNotExist) && !errors.Is(err, client.ErrStale) {
				h, err = f.create(ctx, in, name)
			}
		}
		if err != nil {
			return err
		}
		a := h.Reported()
		m.known.named(a.ID, node(&in.InHeader), name)
		if m.enter(a, asked, &out.EntryOut); name == "" {
			out.Nlink = 1 // the kernel takes it away
		}
		f.opened(h, &a, &out.OpenOut)
		return nil
	})
}

func (f files) Tmpfile(cancel <-chan struct{}, in *fuse.CreateIn, out *fuse.CreateOut) fuse.Status {
	return f.Create(cancel, in, "", out)
}

func (f files) create(ctx context.Context, in *fuse.CreateIn, name string) (*filecache.Handle, error) {
	cmd, asked := makeCommand(&in.InHeader, name, wire.Node{}, in.Mode), time.Now()
	cmd.Flags = wire.Opens
	h, changed, err := f.m.cache.Create(ctx, cmd, accessOf(in.Flags))
	for _, a := range changed {
		f.m.known.changed(a, asked)
	}
	return h, err
}

// openExisting does for a create what the kernel does for an open: it takes the file for a new one, and neither checks
// its permissions nor truncates it.
func (f files) openExisting(ctx context.Context, in *fuse.CreateIn, name string) (*filecache.Handle, error) {
	a, err := f.m.client.Lookup(ctx, node(&in.InHeader), name)
	if err != nil {
		return nil, err
	}
	var shown fuse.Attr
	switch f.m.fill(&a, &shown); {
	case a.Kind == namespace.Dir:
		return nil, syscall.EISDIR
	case a.Kind != namespace.File:
		return nil, syscall.ESTALE
	case !permits(&shown, in.Owner, in.Flags):
		return nil, syscall.EACCES
	}
	h, err := f.m.cache.Open(ctx, a.ID, accessOf(in.Flags))
	if err == nil && in.Flags&syscall.O_TRUNC != 0 {
		if err = h.Truncate(ctx, 0, nil); err != nil {
			h.Close()
		}
	}
	return h, err
}

// permits checks a mode for an open. It knows no supplementary groups, so others need the group's permission too.
func permits(a *fuse.Attr, caller fuse.Owner, flags uint32) bool {
	need := [...]uint32{syscall.O_RDONLY: 4, syscall.O_WRONLY: 2, syscall.O_RDWR: 6, syscall.O_ACCMODE: 6}[flags&syscall.O_ACCMODE]
	if flags&syscall.O_TRUNC != 0 {
		need |= 2
	}
	granted := a.Mode & (a.Mode >> 3)
	switch {
	case caller.Uid == 0:
		return true
	case caller.Uid == a.Uid:
		granted = a.Mode >> 6
	case caller.Gid == a.Gid:
		granted = a.Mode >> 3
	}
	return granted&need == need
}
