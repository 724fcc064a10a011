package fusefs

import (
	"cmp"
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// names serves the requests about names and attributes.
type names struct{ m *mount }

func node(in *fuse.InHeader) namespace.Inode { return namespace.Inode(in.NodeId) }

// inode converts one of the kernel's numbers, of which namespace.Root is the directory that is mounted.
func (m *mount) inode(id namespace.Inode) namespace.Inode {
	if id == namespace.Root {
		return m.inodes.rootID()
	}
	return m.nodes.inode(uint64(id))
}

func (n names) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	if node(&in.InHeader) == namespace.Root { // also before the mount is connected
		a, requested := n.m.point.attr()
		out.SetTimeout(n.m.remainingTTL(requested))
		n.m.fill(&a, &out.Attr)
		return fuse.OK
	}
	return n.m.serve(cancel, &in.InHeader, func(ctx context.Context) error {
		n.m.inodes.with(node(&in.InHeader), func(i *inode) {
			if i.unverified { // the kernel may be asking because a cached mode has denied an access
				i.unverified, i.fetched = false, time.Time{}
			}
		})
		a, requested, err := n.m.stat(ctx, node(&in.InHeader))
		if errors.Is(err, client.ErrStale) {
			a, err = n.m.removed(node(&in.InHeader))
		}
		if err != nil {
			return err
		}
		n.m.fill(&a, &out.Attr)
		cacheable := true
		if h := n.m.open.get(in.Fh()); h != nil { // fstat(2) passes no handle
			cacheable, err = n.m.prepareRead(ctx, h, &out.Attr)
		}
		if cacheable {
			out.SetTimeout(n.m.remainingTTL(requested))
		}
		n.m.inodes.with(a.ID, func(i *inode) { i.noteShown(&a, &out.Attr) })
		return err
	})
}

// removed returns the last known attributes of an inode that is gone, but is still open or a working directory.
func (m *mount) removed(id namespace.Inode) (namespace.Attr, error) {
	a := m.inodes.get(id).attr
	if a.ID == 0 {
		return a, syscall.ENOENT
	}
	a.Nlink = 0
	return m.current(a), nil
}

func (n names) SetAttr(cancel <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	return n.m.serveByPath(cancel, &in.InHeader, func(ctx context.Context) error {
		requested := time.Now()
		a, err := n.setAttr(ctx, in)
		if err == nil {
			out.SetTimeout(n.m.remainingTTL(requested))
			n.m.fill(&a, &out.Attr)
			n.m.inodes.with(a.ID, func(i *inode) { i.noteShown(&a, &out.Attr) })
		}
		return err
	})
}

func (n names) setAttr(ctx context.Context, in *fuse.SetAttrIn) (a namespace.Attr, err error) {
	m, id, set, requested := n.m, node(&in.InHeader), updateOf(in), time.Now()
	if in.Valid&fuse.FATTR_KILL_SUIDGID != 0 && in.Valid&fuse.FATTR_MODE == 0 {
		if a, _, err = m.stat(ctx, id); err != nil {
			return a, err
		}
		if mode := unixmode.WithoutPrivileges(a.Mode); mode != a.Mode {
			set = cmp.Or(set, &namespace.Update{})
			set.Mode = &mode
		}
	}
	size, resizes := in.GetSize()
	if resizes {
		defer m.beginTruncate(id, int64(size))()
	}
	fh, _ := in.GetFh()
	switch h := m.open.get(fh); {
	case resizes && h != nil:
		err = h.Truncate(ctx, int64(size), set)
		a = h.Reported()
	case resizes:
		a, err = m.cache.Truncate(ctx, id, int64(size), set)
	default:
		a, err = m.cache.SetAttr(ctx, id, cmp.Or(set, &namespace.Update{}))
	}
	if err != nil {
		return a, err
	}
	m.inodes.changed(a, requested)
	return m.current(a), nil
}

// makeCommand returns the command that makes an inode for a caller.
func makeCommand(in *fuse.InHeader, name string, what wire.Node, mode uint32) *wire.Command {
	set := &namespace.Update{Mode: new(mode & namespace.ModeBits), UID: new(in.Uid), GID: new(in.Gid)}
	return &wire.Command{Op: wire.OpCreateAt, Dir: node(in), Name: name, Node: &what, Set: set}
}

// add executes a command that adds a name.
func (n names) add(cancel <-chan struct{}, in *fuse.InHeader, cmd *wire.Command, out *fuse.EntryOut) fuse.Status {
	parent := in.NodeId
	return n.m.serveByPath(cancel, in, func(ctx context.Context) error {
		changed, requested, err := n.m.change(ctx, cmd)
		if err == nil {
			n.m.fillEntry(parent, entryName{cmd.Dir, cmd.Name}, changed[0], requested, out)
		}
		return err
	})
}

func (n names) Mknod(cancel <-chan struct{}, in *fuse.MknodIn, name string, out *fuse.EntryOut) fuse.Status {
	kind, ok := namespace.KindOf(in.Mode & syscall.S_IFMT)
	if !ok {
		return fuse.EINVAL
	}
	what := wire.Node{Kind: kind}
	if what.Kind == namespace.CharDevice || what.Kind == namespace.BlockDevice {
		what.Major, what.Minor = unix.Major(uint64(in.Rdev)), unix.Minor(uint64(in.Rdev))
	}
	return n.add(cancel, &in.InHeader, makeCommand(&in.InHeader, name, what, in.Mode), out)
}

func (n names) Mkdir(cancel <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	return n.add(cancel, &in.InHeader, makeCommand(&in.InHeader, name, wire.Node{Kind: namespace.Dir}, in.Mode), out)
}

func (n names) Symlink(cancel <-chan struct{}, in *fuse.InHeader, target, name string, out *fuse.EntryOut) fuse.Status {
	return n.add(cancel, in, makeCommand(in, name, wire.Node{Kind: namespace.Link, Target: target}, 0o777), out)
}

func (n names) Link(cancel <-chan struct{}, in *fuse.LinkIn, name string, out *fuse.EntryOut) fuse.Status {
	return n.add(cancel, &in.InHeader, &wire.Command{Op: wire.OpLinkAt, Inode: namespace.Inode(in.Oldnodeid), Dir: node(&in.InHeader), Name: name}, out)
}

func (n names) Readlink(cancel <-chan struct{}, in *fuse.InHeader) (target []byte, status fuse.Status) {
	status = n.m.serveByPath(cancel, in, func(ctx context.Context) (err error) {
		a := n.m.inodes.get(node(in)).attr // a link's target never changes
		if a.ID == 0 {
			a, _, err = n.m.stat(ctx, node(in))
		}
		target = []byte(a.Target)
		return err
	})
	return target, status
}

// do executes a command whose reply the kernel does not need.
func (m *mount) do(cancel <-chan struct{}, in *fuse.InHeader, cmd *wire.Command) fuse.Status {
	return m.serveByPath(cancel, in, func(ctx context.Context) error {
		_, _, err := m.change(ctx, cmd)
		return err
	})
}

func (n names) Unlink(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	return n.m.do(cancel, in, &wire.Command{Op: wire.OpUnlinkAt, Dir: node(in), Name: name, By: n.m.remover(in)})
}

func (n names) Rmdir(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	return n.m.do(cancel, in, &wire.Command{Op: wire.OpUnlinkAt, Dir: node(in), Name: name, Flags: wire.IsDir, By: n.m.remover(in)})
}

func (n names) Rename(cancel <-chan struct{}, in *fuse.RenameIn, name, toName string) fuse.Status {
	cmd := &wire.Command{Op: wire.OpRenameAt, Dir: node(&in.InHeader), Name: name, ToDir: namespace.Inode(in.Newdir), ToName: toName, By: n.m.remover(&in.InHeader)}
	switch in.Flags {
	case 0:
	case unix.RENAME_NOREPLACE:
		cmd.Flags = wire.NoReplace
	case unix.RENAME_EXCHANGE:
		cmd.Flags = wire.Exchange
	default:
		return fuse.EINVAL
	}
	from, to := in.NodeId, in.Newdir
	return n.m.serveByPath(cancel, &in.InHeader, func(ctx context.Context) error {
		changed, _, err := n.m.change(ctx, cmd)
		if err != nil {
			return err
		}
		n.m.noteMove(changed[0].ID, from, to, entryName{cmd.ToDir, toName})
		if cmd.Flags == wire.Exchange && len(changed) > 1 {
			n.m.noteMove(changed[1].ID, to, from, entryName{cmd.Dir, name})
		}
		return nil
	})
}

// noteMove follows a rename from one parent node to another.
func (m *mount) noteMove(id namespace.Inode, from, to uint64, entry entryName) {
	m.nodes.move(id, from, to)
	m.inodes.with(id, func(i *inode) { i.dir, i.name = entry.dir, entry.name })
}
