package fusefs

import (
	"context"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/unixmode"
	"gopherwood/internal/ark/wire"
)

// stamp converts a time for the kernel, which takes the seconds as signed.
func stamp(ms int64, ns uint32) (uint64, uint32) {
	t := time.UnixMilli(ms).Add(time.Duration(ns))
	return uint64(t.Unix()), uint32(t.Nanosecond())
}

func (m *mount) fill(a *namespace.Attr, out *fuse.Attr) {
	*out = fuse.Attr{
		Ino: uint64(a.ID), Size: uint64(a.Length), Blocks: uint64(a.Length-a.Holes+blockBytes-1) / blockBytes * (blockBytes / 512), Blksize: ioBytes,
		Mode: a.Kind.TypeBits() | a.Mode&namespace.ModeBits, Nlink: a.Nlink,
		Rdev: a.Minor&0xff | a.Major<<8&0xfff00 | a.Minor&^0xff<<12,
	}
	out.Mtime, out.Mtimensec = stamp(a.Modified, a.ModifiedNs)
	out.Ctime, out.Ctimensec = stamp(a.Changed, 0)
	if out.Atime, out.Atimensec = out.Mtime, out.Mtimensec; a.HasAccessed {
		out.Atime, out.Atimensec = stamp(a.Accessed, a.AccessedNs)
	}
	switch {
	case a.Kind == namespace.Link:
		out.Size = uint64(len(a.Target))
	case a.Kind == namespace.Dir && (a.Nlink > 0 || a.ID == namespace.Root):
		out.Size, out.Nlink = blockBytes, 2+a.Subdirs
	}
	out.Uid, out.Gid = m.cfg.Owner.Of(a.UID, a.GID)
}

// remainingTTL returns how much longer a result requested at the given time may be cached.
func (m *mount) remainingTTL(requested time.Time) time.Duration {
	return max(0, m.cfg.CacheTimeout-time.Since(requested))
}

// fillEntry fills the kernel's directory entry for an inode whose attributes were requested at the given time.
func (m *mount) fillEntry(n entryName, a namespace.Attr, requested time.Time, out *fuse.EntryOut) {
	m.fillUncached(n, a, requested, out)
	timeout := m.remainingTTL(requested)
	if a.Kind == namespace.Link || n.name == "" { // symlinks are swapped to publish files, and an open could not detect that
		timeout = 0
	}
	out.SetEntryTimeout(m.paths.cache(a.ID, n, timeout))
}

// fillUncached is fillEntry for a name that the kernel has to look up each time. An earlier record that it is
// cached stays: the kernel may apply concurrent replies in any order.
func (m *mount) fillUncached(n entryName, a namespace.Attr, requested time.Time, out *fuse.EntryOut) {
	a = m.current(m.inodes.fetched(a, requested))
	m.inodes.with(a.ID, func(i *inode) {
		i.looked, i.lookedAt, i.length, i.dir, i.name = versionOf(&a), time.Now(), a.Length, n.dir, n.name
	})
	out.NodeId = uint64(a.ID)
	out.SetAttrTimeout(m.remainingTTL(requested))
	m.fill(&a, &out.Attr)
}

// current adds local writes to a file's attributes. If another client has changed an open file, it invalidates the
// kernel's pages.
func (m *mount) current(a namespace.Attr) namespace.Attr {
	if a.Kind != namespace.File {
		return a
	}
	a = m.cache.Observe(a)
	if i := m.inodes.get(a.ID); i.hasPages && i.pages != a.Edits {
		if open, unchanged := m.cache.Unchanged(a.ID, i.pages); open && !unchanged {
			go m.dropPages(m.client.Context(), a.ID, a.Edits) // the caller may hold the page locks
		}
	}
	return a
}

// dropPages invalidates the kernel's pages and attributes of a file, and records that later pages are valid for edits.
func (m *mount) dropPages(ctx context.Context, id namespace.Inode, edits uint64) error {
	if err := m.stalls.await(ctx, id, opRead, opWrite); err != nil {
		return err
	}
	m.kernel.Invalidate(uint64(id), 0, 0)
	m.inodes.with(id, func(i *inode) { i.pages, i.hasPages = edits, true })
	return nil
}

// stat returns an inode's attributes, at most Config.CacheTimeout old, and when they were requested.
func (m *mount) stat(ctx context.Context, id namespace.Inode) (namespace.Attr, time.Time, error) {
	if id == m.inodes.rootID() {
		a, requested := m.point.attr()
		return a, requested, nil
	}
	if i := m.inodes.get(id); m.remainingTTL(i.fetched) > 0 {
		return m.current(i.attr), i.fetched, nil
	}
	requested := time.Now()
	a, err := m.client.Stat(ctx, id)
	if err != nil {
		return a, requested, err
	}
	return m.current(m.inodes.fetched(a, requested)), requested, nil
}

// change executes a command, and returns the inode that it applies to and when it was sent. It converts the kernel's numbers.
func (m *mount) change(ctx context.Context, cmd *wire.Command) (namespace.Attr, time.Time, error) {
	cmd.Inode, cmd.Dir, cmd.ToDir = m.inode(cmd.Inode), m.inode(cmd.Dir), m.inode(cmd.ToDir)
	requested := time.Now()
	changed, err := m.client.Dirs().Change(ctx, cmd)
	if err != nil {
		return namespace.Attr{}, requested, err
	}
	for _, a := range changed {
		m.inodes.changed(a, requested)
		m.cache.Observe(a)
	}
	if len(changed) == 0 {
		return namespace.Attr{}, requested, syscall.EIO
	}
	from, to := entryName{cmd.Dir, cmd.Name}, entryName{cmd.ToDir, cmd.ToName}
	if cmd.Op == wire.OpRenameAt || cmd.Op == wire.OpUnlinkAt {
		m.paths.rename(changed[0].ID, from, to)
	}
	if cmd.Op == wire.OpRenameAt && len(changed) > 1 && changed[1].ID != cmd.Dir {
		if cmd.Flags&wire.Exchange == 0 {
			from = entryName{}
		}
		m.paths.rename(changed[1].ID, to, from)
	}
	return changed[0], requested, nil
}

// updateOf returns what a request sets besides the length; nil if nothing.
func updateOf(in *fuse.SetAttrIn) *namespace.Update {
	var u namespace.Update
	if mode, ok := in.GetMode(); ok {
		u.Mode = new(mode & namespace.ModeBits)
	}
	if uid, ok := in.GetUID(); ok {
		u.UID = &uid
	}
	if gid, ok := in.GetGID(); ok {
		u.GID = &gid
	}
	if t, ok := in.GetMTime(); ok {
		ms, ns := unixmode.SplitTime(t)
		u.Modified, u.ModifiedNs = &ms, ns
	}
	if t, ok := in.GetATime(); ok {
		ms, ns := unixmode.SplitTime(t)
		u.Accessed, u.AccessedNs = &ms, ns
	}
	if u == (namespace.Update{}) {
		return nil
	}
	return &u
}
