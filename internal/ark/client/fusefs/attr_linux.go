package fusefs

import (
	"context"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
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
	case a.Kind == namespace.File && a.Length > 0 && a.Writers() > 0:
		// Its data may be in a map. Programs such as tar take a file without blocks for one hole.
		out.Blocks = max(out.Blocks, blockBytes/512)
	case a.Kind == namespace.Link:
		out.Size = uint64(len(a.Target))
	case a.Kind == namespace.Dir && (a.Nlink > 0 || a.ID == namespace.Root):
		out.Size, out.Nlink = blockBytes, 2+a.Subdirs
	}
	out.Uid, out.Gid = a.UID, a.GID
}

// remainingTTL returns how much longer a result requested at the given time may be cached.
func (m *mount) remainingTTL(requested time.Time) time.Duration {
	return max(0, m.cfg.CacheTimeout-time.Since(requested))
}

// timestamp is a time as the kernel has it.
type timestamp struct {
	seconds     uint64
	nanoseconds uint32
}

func modifiedOf(a *fuse.Attr) timestamp { return timestamp{a.Mtime, a.Mtimensec} }

// noteShown records the attributes in a reply.
func (i *inode) noteShown(a *namespace.Attr, out *fuse.Attr) {
	if a.Length < i.shown.length {
		i.resizing.replied = time.Now()
	}
	i.noteLength(a.Length)
	if i.shown != (shownAttr{}) && i.shown.access != accessRights(a) {
		i.accessChanges++
	}
	i.shown = shownAttr{modifiedOf(out), a.Length, accessRights(a)}
}

// fillEntry fills in an entry of a parent node, which the kernel does not cache. a are the newest known attributes.
func (m *mount) fillEntry(parent uint64, n entryName, a namespace.Attr, requested time.Time, out *fuse.EntryOut) {
	a = m.current(a)
	out.NodeId = m.nodes.add(parent, &a)
	out.SetAttrTimeout(m.remainingTTL(requested))
	m.fill(&a, &out.Attr)
	var needed, done invalidation
	m.inodes.with(a.ID, func(i *inode) {
		i.dir, i.name = n.dir, n.name
		i.noteShown(&a, &out.Attr)
		needed, done = invalidation{out.NodeId, i.accessChanges}, i.invalidated
	})
	// Of two concurrent replies the kernel keeps the one that it applies first, which may have the old mode. So after a
	// change, no entry is sent until an invalidation has returned. That makes the kernel ignore all earlier requests.
	if needed.accessChanges > 0 && needed != done {
		if a.Kind == namespace.File {
			m.invalidateNow(a.ID, -1, 0)
		} else {
			m.kernel.Invalidate(out.NodeId, -1, 0) // a directory can have several nodes
		}
		m.inodes.with(a.ID, func(i *inode) { i.invalidated = needed })
	}
}

// current adds local writes to a file's attributes.
func (m *mount) current(a namespace.Attr) namespace.Attr {
	if a.Kind != namespace.File {
		return a
	}
	return m.cache.Observe(a)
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

// change executes a command, and returns the inodes that it has changed, the subject first, and when it was sent. It
// converts the kernel's numbers.
func (m *mount) change(ctx context.Context, cmd *wire.Command) ([]namespace.Attr, time.Time, error) {
	cmd.Inode, cmd.Dir, cmd.ToDir = m.inode(cmd.Inode), m.inode(cmd.Dir), m.inode(cmd.ToDir)
	requested := time.Now()
	changed, err := m.client.Change(ctx, cmd)
	if err == nil && len(changed) == 0 {
		err = syscall.EIO
	}
	for _, a := range changed {
		m.inodes.changed(a, requested)
		m.cache.Observe(a)
	}
	return changed, requested, err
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
