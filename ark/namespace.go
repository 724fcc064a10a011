package ark

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// clean returns the clean, absolute path that the metadata servers require. Relative paths start at the root.
func clean(p string) string { return path.Clean("/" + p) }

// Stat describes the named file, following symbolic links. The result's Sys method returns an [*Inode].
func (c *Client) Stat(ctx context.Context, name string) (fs.FileInfo, error) {
	return c.stat(ctx, name, &wire.Query{Special: true})
}

// Lstat is like Stat, but if name is a symbolic link, it describes the link itself.
func (c *Client) Lstat(ctx context.Context, name string) (fs.FileInfo, error) {
	return c.stat(ctx, name, &wire.Query{Special: true, NoFollow: true})
}

func (c *Client) stat(ctx context.Context, name string, q *wire.Query) (fs.FileInfo, error) {
	q.Path = clean(name)
	a, err := c.user().Ask(ctx, q, 0)
	if err != nil {
		return nil, pathError("stat", name, err)
	}
	return info{path.Base(q.Path), a.Attr}, nil
}

// change executes a command on a path, if the caller may.
func (c *Client) change(ctx context.Context, op, name string, cmd *wire.Command) error {
	cmd.Path = clean(name)
	err := c.user().Permit(ctx, cmd)
	if err == nil {
		_, err = c.core.Do(ctx, cmd)
	}
	return pathError(op, name, err)
}

// Mkdir creates a directory with the given permissions, before the umask.
func (c *Client) Mkdir(ctx context.Context, name string, mode fs.FileMode) error {
	return c.create(ctx, "mkdir", name, &wire.Command{Op: wire.OpMkdir, Mode: uint32(mode.Perm())}, mode.Perm())
}

// MkdirAll is like Mkdir, but also creates any missing parents. It returns nil if the directory already exists.
func (c *Client) MkdirAll(ctx context.Context, name string, mode fs.FileMode) error {
	cmd := &wire.Command{Op: wire.OpMkdir, Mode: uint32(mode.Perm()), All: true}
	return c.create(ctx, "mkdir", name, cmd, mode.Perm())
}

// create is change for a command that creates a directory or another file without data.
func (c *Client) create(ctx context.Context, op, name string, cmd *wire.Command, perm fs.FileMode) error {
	cmd.Path = clean(name)
	err := c.prepareCreation(ctx, cmd, perm)
	if err == nil {
		_, err = c.core.Do(ctx, cmd)
	}
	return pathError(op, name, err)
}

// Remove removes a file or an empty directory.
func (c *Client) Remove(ctx context.Context, name string) error {
	return c.change(ctx, "remove", name, &wire.Command{Op: wire.OpRemove})
}

// RemoveAll removes name and everything below it, or nothing if the caller may not remove all of that. For root, its
// duration does not depend on the subtree's size; for others it lists the directories first. It returns nil if name
// does not exist.
func (c *Client) RemoveAll(ctx context.Context, name string) error {
	err := c.change(ctx, "remove", name, &wire.Command{Op: wire.OpRemove, All: true})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// CheckRemoveAll returns the error with which modes, owners or a snapshot would refuse [Client.RemoveAll]. It changes
// nothing.
func (c *Client) CheckRemoveAll(ctx context.Context, name string) error {
	err := c.user().Permit(ctx, &wire.Command{Op: wire.OpRemove, Path: clean(name), All: true})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	snapshots, failure := c.Snapshots().All(ctx)
	for _, s := range snapshots {
		if a, b := s.Path+"/", clean(name)+"/"; strings.HasPrefix(a, b) || strings.HasPrefix(b, a) {
			failure = ErrReadOnly
		}
	}
	return pathError("remove", name, cmp.Or(err, failure))
}

// Rename atomically moves a file or directory. It replaces a file or an empty directory at the destination.
func (c *Client) Rename(ctx context.Context, from, to string) error {
	return c.change(ctx, "rename", from, &wire.Command{Op: wire.OpRename, To: clean(to)})
}

// The permissions of new files and directories, before the umask.
const (
	filePerm fs.FileMode = 0o666
	dirPerm  fs.FileMode = 0o777
)

// prepareCreation completes a command that creates files, with what its Set leaves open: this process's user and group,
// and perm less its umask. It fails if the caller may not send it. It waits for a new cluster to bootstrap, which sets
// the mode of the root.
func (c *Client) prepareCreation(ctx context.Context, cmd *wire.Command, perm fs.FileMode) error {
	if err := c.core.AwaitUsable(ctx); err != nil {
		return err
	}
	set := *cmp.Or(cmd.Set, &namespace.Update{})
	if set.GID == nil {
		cmd.Flags |= wire.InheritsGroup
	}
	if set.Mode == nil {
		set.Mode = new(unixmode.Bits(perm))
		if cmd.Node == nil || cmd.Node.Kind != namespace.Link {
			*set.Mode &^= unixmode.Umask()
		}
	}
	user := c.user()
	set.UID, set.GID = cmp.Or(set.UID, &user.UID), cmp.Or(set.GID, &user.GID)
	cmd.Set, cmd.Flags = &set, cmd.Flags|wire.Owned
	return user.Permit(ctx, cmd)
}

// Node describes a file without data: a symbolic link, a FIFO, a socket, a device or a directory.
type Node struct {
	Type         fs.FileMode // as fs.FileMode.Type returns it
	Target       string      // of a symbolic link
	Major, Minor uint32      // of a device
	Attributes   Attributes  // the default mode is 0666, or 0777 for a directory, less the umask; 0777 for a link
	Replace      bool        // atomically replace an existing entry, unless it is a directory
}

// Mknod atomically creates a node with its attributes.
func (c *Client) Mknod(ctx context.Context, name string, n Node) error {
	kind := slices.Index(fileTypes[:], n.Type)
	if kind < 0 || n.Type.IsRegular() {
		return pathError("create", name, fs.ErrInvalid)
	}
	cmd := &wire.Command{
		Op: wire.OpMknod, Set: n.Attributes.update(), Replace: n.Replace,
		Node: &wire.Node{Kind: namespace.Kind(kind), Target: n.Target, Major: n.Major, Minor: n.Minor},
	}
	perm := filePerm
	if n.Type == fs.ModeDir || n.Type == fs.ModeSymlink {
		perm = dirPerm
	}
	return c.create(ctx, "create", name, cmd, perm)
}

// Symlink creates name as a symbolic link to target, which need not exist. An absolute target starts at Ark's root.
//
// A path may lead through up to 40 links; more give syscall.ELOOP. A link at the end of a path is followed by operations
// that read or edit, but replaced by Create, Put, WriteFile and Rename. ".." in a caller's path is removed lexically.
func (c *Client) Symlink(ctx context.Context, target, name string) error {
	return c.Mknod(ctx, name, Node{Type: fs.ModeSymlink, Target: target})
}

// Readlink returns the target of a symbolic link.
func (c *Client) Readlink(ctx context.Context, name string) (string, error) {
	q := &wire.Query{Path: clean(name), NoFollow: true, Special: true}
	a, err := c.user().Ask(ctx, q, 0)
	if err == nil && a.Attr.Kind != namespace.Link {
		err = fs.ErrInvalid
	}
	if err != nil {
		return "", pathError("readlink", name, err)
	}
	return a.Attr.Target, nil
}

// Link creates name as a hard link to existing, which is not followed if it is a symbolic link.
func (c *Client) Link(ctx context.Context, existing, name string) error {
	return c.change(ctx, "link", existing, &wire.Command{Op: wire.OpLink, To: clean(name), NoFollow: true})
}

// ReplaceWithLink is like Link, but atomically replaces an existing entry at name, unless it is a directory.
func (c *Client) ReplaceWithLink(ctx context.Context, existing, name string) error {
	return c.change(ctx, "link", existing, &wire.Command{Op: wire.OpLink, To: clean(name), NoFollow: true, Replace: true})
}

// Space reports the capacity of the file system. Total and Free are usable bytes: raw disk space divided by the
// replication factor. What is in the trash counts as free.
type Space struct {
	Total, Free uint64
	Files       uint64 // including directories, links, and files that await garbage collection
}

// StatFS returns the capacity and usage of the file system.
func (c *Client) StatFS(ctx context.Context) (Space, error) {
	if err := c.core.AwaitUsable(ctx); err != nil {
		return Space{}, err
	}
	s, err := c.core.Space(ctx, 0)
	return Space{s.Total, s.Free, s.Inodes}, err
}
