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
	"gopherwood/internal/ark/unixmode"
	"gopherwood/internal/ark/wire"
)

func accessOf(flags uint32) filecache.Access {
	writes := flags&syscall.O_ACCMODE != syscall.O_RDONLY
	return filecache.Access{Writes: writes, Appends: writes && flags&syscall.O_APPEND != 0, Exclusive: flags&syscall.O_EXCL != 0}
}

// verified is the result of a query for an open, and the newest known attributes.
type verified struct {
	attr   namespace.Attr
	result *wire.QueryResult
}

// verify fetches the attributes for an open. It returns ESTALE if the kernel reached the inode by a stale name, or
// checked stale permissions. It also returns the previously cached state. own may be nil; see ownLookup.
func (m *mount) verify(ctx context.Context, in *fuse.InHeader, own *lookup, data bool) (*verified, inode, error) {
	before, requested := m.inodes.get(node(in)), time.Now()
	at := m.paths.retries.note(in.Pid, requested, noRetry)
	if at == notFound {
		at = noRetry
	}
	var a *wire.QueryResult
	var err error
	if own != nil {
		a, requested = own.result, own.requested
	} else {
		a, err = m.queryVia(ctx, node(in), "", data)
	}
	gone := errors.Is(err, client.ErrStale)
	if err != nil && !gone {
		return nil, before, err
	}
	forgotten := before.lookedAt.IsZero() && node(in) != m.inodes.rootID() && (in.Pid != 0 || a.Attr.Nlink == 0)
	byName := requested.Sub(before.lookedAt) < m.cfg.CacheTimeout+retryWindow
	stale := gone || forgotten || len(a.Moved) > 0 || byName && before.looked.access != versionOf(&a.Attr).access
	switch {
	case stale && m.paths.mayRefuse(ctx, in, at):
		return nil, before, syscall.ESTALE
	case gone:
		return nil, before, syscall.ENOENT
	case before.generation != a.Generation:
		before.hasPages = false
		m.inodes.with(a.Attr.ID, func(i *inode) { i.hasPages = false })
	}
	return &verified{m.inodes.fetched(a.Attr, requested), a}, before, nil
}

// ownLookup returns the lookup that an open's system call has made, or nil if the open may have done without one.
func (m *mount) ownLookup(in *fuse.InHeader) *lookup {
	own := m.openers.noteOpen(in.Pid, node(in))
	if own == nil || m.paths.hasCachedName(node(in)) {
		return nil
	}
	if open, _ := m.cache.Unchanged(node(in), 0); open { // it may be reopened through /proc
		return nil
	}
	return own
}

func (f files) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	m := f.m
	return m.serve(cancel, &in.InHeader, func(ctx context.Context) error {
		requested, generation := time.Now(), m.generation.Load()
		own := m.ownLookup(&in.InHeader)
		if own != nil {
			requested = own.requested
		}
		current, before, err := m.verify(ctx, &in.InHeader, own, in.Flags&syscall.O_ACCMODE != syscall.O_WRONLY)
		if err != nil {
			return err
		}
		h, err := m.cache.OpenWithAttr(ctx, current.attr, accessOf(in.Flags))
		if err != nil {
			return err
		}
		h.Preload(current.result)
		a := h.Attr()
		m.inodes.fetched(h.Reported(), requested)
		if before.hasPages || before.looked != versionOf(&a) || before.length != a.Length { // otherwise the kernel drops whatever pages it has
			if err := f.revalidate(ctx, h, &a); err != nil {
				go h.Close() // it may wait for the servers
				return err
			}
			out.OpenFlags = fuse.FOPEN_KEEP_CACHE
		}
		f.registerHandle(h, &a, generation, out)
		return nil
	})
}

// revalidate invalidates the kernel's pages of a file, unless they are valid for the attributes that were just fetched.
func (f files) revalidate(ctx context.Context, h *filecache.Handle, a *namespace.Attr) error {
	if i := f.m.inodes.get(a.ID); !i.hasPages || !h.Unchanged(i.pages) {
		return f.m.dropPages(ctx, a.ID, a.Edits)
	}
	return nil
}

// registerHandle registers a handle, and records the version of the file for which the kernel's pages are valid.
func (f files) registerHandle(h *filecache.Handle, a *namespace.Attr, generation uint64, out *fuse.OpenOut) {
	f.m.inodes.with(a.ID, func(i *inode) { i.pages, i.hasPages, i.generation = a.Edits, true, generation })
	if h.Access().Appends { // the kernel does not know where the data will go
		out.OpenFlags |= fuse.FOPEN_DIRECT_IO
	}
	out.Fh = f.m.open.add(&handle{Handle: h, id: a.ID})
}

// Create creates and opens a file with one metadata command. If the name exists and O_EXCL is not set, ESTALE makes the
// kernel look it up again and open it. The kernel retries only once, so on the retry Create opens the file itself.
func (f files) Create(cancel <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	m := f.m
	return m.serve(cancel, &in.InHeader, func(ctx context.Context) error {
		requested := time.Now()
		at := m.paths.retries.note(in.Pid, requested, noRetry)
		h, err := f.create(ctx, in, name)
		for errors.Is(err, fs.ErrExist) && in.Flags&syscall.O_EXCL == 0 { // another client was first
			if in.Pid != 0 && at == noRetry {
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
		if m.fillEntry(entryName{node(&in.InHeader), name}, a, requested, &out.EntryOut); name == "" { // O_TMPFILE
			out.Nlink = 1 // the kernel decrements it
		}
		f.registerHandle(h, &a, m.generation.Load(), &out.OpenOut)
		return nil
	})
}

func (f files) Tmpfile(cancel <-chan struct{}, in *fuse.CreateIn, out *fuse.CreateOut) fuse.Status {
	return f.Create(cancel, in, "", out)
}

func (f files) create(ctx context.Context, in *fuse.CreateIn, name string) (*filecache.Handle, error) {
	cmd, requested := makeCommand(&in.InHeader, name, wire.Node{}, in.Mode), time.Now() // the zero Node is a regular file
	cmd.Flags = wire.Opens
	h, changed, err := f.m.cache.Create(ctx, cmd, accessOf(in.Flags))
	for _, a := range changed {
		f.m.inodes.changed(a, requested)
	}
	return h, err
}

// openExisting opens a file that a create request found to exist. The kernel assumes that the file is new, so the
// permission check and the truncation are done here.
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
	user, member := unixmode.User{UID: caller.Uid, GID: caller.Gid}, unixmode.User{UID: caller.Uid, GID: a.Gid}
	return user.May(need, a.Mode, a.Uid, a.Gid) && member.May(need, a.Mode, a.Uid, a.Gid)
}
