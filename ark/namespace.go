package ark

import (
	"context"
	"errors"
	"io/fs"
	"path"

	"gopherwood/internal/ark/common/wire"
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

// CheckRemoveAll returns the error with which modes and owners would refuse [Client.RemoveAll]. It changes nothing.
func (c *Client) CheckRemoveAll(ctx context.Context, name string) error {
	err := c.user().Permit(ctx, &wire.Command{Op: wire.OpRemove, Path: clean(name), All: true})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return pathError("remove", name, err)
}

// Rename atomically moves a file or directory. It replaces a file or an empty directory at the destination.
func (c *Client) Rename(ctx context.Context, from, to string) error {
	return c.change(ctx, "rename", from, &wire.Command{Op: wire.OpRename, To: clean(to)})
}
