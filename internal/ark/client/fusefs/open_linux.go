package fusefs

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func accessOf(flags uint32) filecache.Access {
	writes := flags&syscall.O_ACCMODE != syscall.O_RDONLY
	return filecache.Access{Writes: writes, Appends: writes && flags&syscall.O_APPEND != 0}
}

func (f files) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	m := f.m
	return m.serveByPath(cancel, &in.InHeader, func(ctx context.Context) error {
		r, requested, err := m.fetchForOpen(ctx, in)
		if err != nil {
			return err
		}
		a := m.inodes.fetched(r.Attr, requested)
		if m.wasMisled(m.current(a)) {
			return syscall.ESTALE
		}
		opened, err := m.cache.OpenWithAttr(ctx, a, accessOf(in.Flags))
		if err != nil {
			return err
		}
		opened.Preload(r)
		m.inodes.fetched(opened.Reported(), requested)
		return f.register(ctx, opened, in.Flags, requested, out)
	})
}

// fetchForOpen returns a file's current attributes, and when they were requested.
func (m *mount) fetchForOpen(ctx context.Context, in *fuse.OpenIn) (*wire.QueryResult, time.Time, error) {
	id := node(&in.InHeader)
	if l, ok := m.lookups.forOpen(id); ok && m.files.get(id) == nil { // an open file may be reopened through /proc
		return l.result, l.requested, nil
	}
	requested := time.Now()
	r, err := m.client.Ask(ctx, &wire.Query{Inode: id, Data: in.Flags&syscall.O_ACCMODE != syscall.O_WRONLY})
	if err == nil {
		m.nodes.noteGeneration(r.Generation)
	}
	return r, requested, err
}

// wasMisled reports whether a cached lookup has given the kernel a mode, an owner or a length that is out of date.
// ESTALE then makes it repeat the open, which it does once. That is enough, as the file's lookups are no longer cached.
func (m *mount) wasMisled(a namespace.Attr) (misled bool) {
	m.inodes.with(a.ID, func(i *inode) {
		misled = i.unverified && (i.shown.access != accessRights(&a) || i.shown.length != a.Length)
		i.unverified, i.volatile = false, i.volatile || misled
	})
	return misled
}

// register gives the kernel a handle for a file whose attributes were requested at the given time. On failure it closes
// the file.
func (f files) register(
	ctx context.Context, opened *filecache.Handle, flags uint32, requested time.Time, out *fuse.OpenOut,
) error {
	m, a, how := f.m, opened.Attr(), opened.Access()
	// The kernel does not know where appended data will go, and would end a direct read at its cached length.
	h := &handle{Handle: opened, id: a.ID, uncached: how.Appends || flags&syscall.O_DIRECT != 0}
	h.synchronous = flags&syscall.O_DSYNC != 0
	m.files.add(h, m.inodes.get(h.id).dir, requested)
	if err := cmp.Or(m.stop.check(how.Writes), m.revalidate(ctx, h)); err != nil {
		m.files.remove(h)
		go h.Close() // it may wait for the servers
		return err
	}
	if how.Writes && a.Length > 0 && a.Holes == a.Length { // it no longer counts as one hole
		m.invalidateNow(h.id, -1, 0)
	}
	m.inodes.pin(h.id)
	out.Fh, out.OpenFlags = m.open.add(h), fuse.FOPEN_KEEP_CACHE
	if h.uncached {
		out.OpenFlags |= fuse.FOPEN_DIRECT_IO
	}
	return nil
}

// Create creates and opens a file with one metadata command. Without O_EXCL, it opens one that another host has created
// since the lookup.
func (f files) Create(cancel <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	m, parent := f.m, in.NodeId
	return m.serveByPath(cancel, &in.InHeader, func(ctx context.Context) error {
		requested := time.Now()
		h, err := f.create(ctx, in, name)
		for errors.Is(err, fs.ErrExist) && in.Flags&syscall.O_EXCL == 0 {
			if h, err = f.openExisting(ctx, in, name); errors.Is(err, fs.ErrNotExist) && !errors.Is(err, client.ErrStale) {
				h, err = f.create(ctx, in, name)
			}
		}
		if err != nil {
			return err
		}
		a := m.inodes.fetched(h.Reported(), requested)
		m.fillEntry(parent, entryName{node(&in.InHeader), name}, a, requested, &out.EntryOut)
		if name == "" { // O_TMPFILE
			out.Nlink = 1 // the kernel decrements it
		}
		if err = f.register(ctx, h, in.Flags, requested, &out.OpenOut); err != nil {
			m.nodes.forget(out.NodeId, 1)
		}
		return err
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
// permission check and the truncation are done here. In doubt, ESTALE makes the kernel look it up and open it.
func (f files) openExisting(ctx context.Context, in *fuse.CreateIn, name string) (*filecache.Handle, error) {
	a, err := f.m.client.Lookup(ctx, node(&in.InHeader), name)
	if err != nil {
		return nil, err
	}
	var shown fuse.Attr
	switch f.m.fill(&a, &shown); {
	case a.Kind == namespace.Dir:
		return nil, syscall.EISDIR
	case a.Kind != namespace.File || !permits(&shown, in.Owner, in.Flags):
		return nil, syscall.ESTALE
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
