package ark

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"syscall"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Open opens a file for reading. It stays readable until it is closed, even if it is removed or replaced.
func (c *Client) Open(ctx context.Context, name string) (*File, error) {
	return c.OpenFile(ctx, name, os.O_RDONLY, 0)
}

func (c *Client) reader(ctx context.Context, name string, need uint32) (*client.File, error) {
	a, err := c.user().Ask(ctx, &wire.Query{Path: clean(name), Data: true}, need)
	switch {
	case err != nil:
		return nil, err
	case a.Attr.Kind == namespace.Dir:
		return nil, syscall.EISDIR
	}
	return c.core.ReaderOf(a), nil
}

// Create creates an empty file, replacing any existing one, and opens it for reading and writing. The file is visible
// immediately; use [Client.Put] to publish a file only when it is complete. The umask applies to mode.
func (c *Client) Create(ctx context.Context, name string, mode fs.FileMode) (*File, error) {
	cmd := &wire.Command{Op: wire.OpCreate, Path: clean(name), Mode: uint32(mode.Perm())}
	if err := c.prepareCreation(ctx, cmd, mode.Perm()); err != nil {
		return nil, pathError("create", name, err)
	}
	core, _, err := c.core.Writer(ctx, cmd)
	if err != nil {
		return nil, pathError("create", name, err)
	}
	return c.file(name, core, readWrite), nil
}

// Edit opens an existing file for reading and writing.
func (c *Client) Edit(ctx context.Context, name string) (*File, error) {
	return c.OpenFile(ctx, name, os.O_RDWR, 0)
}

// writer opens an existing file for writing.
func (c *Client) writer(ctx context.Context, name string, need uint32) (*client.File, error) {
	if who := c.user(); !who.Privileged() {
		if _, err := who.Ask(ctx, &wire.Query{Path: clean(name)}, need); err != nil {
			return nil, err
		}
	}
	core, _, err := c.core.Writer(ctx, &wire.Command{Op: wire.OpOpen, Path: clean(name)})
	if err != nil {
		return nil, err
	}
	if err := c.dropPrivileges(ctx, core); err != nil {
		core.Release()
		return nil, err
	}
	return core, nil
}

// dropPrivileges clears the setuid and setgid bits of a file that is about to be written.
func (c *Client) dropPrivileges(ctx context.Context, f *client.File) (err error) {
	a := f.Attr()
	if set := c.user().BeforeWrite(&a); set != nil {
		_, err = c.core.Change(ctx, &wire.Command{Op: wire.OpSetAttr, Inode: a.ID, Set: set})
	}
	return err
}

// OpenFile is like os.OpenFile. It supports O_RDONLY, O_WRONLY, O_RDWR, O_CREATE, O_EXCL, O_TRUNC and O_APPEND, and
// rejects other flags. If several clients race with O_CREATE and O_EXCL, exactly one succeeds.
//
// With O_APPEND, each Write reserves its own range at the end of the file, so appenders on different hosts never
// overwrite each other. Such a Write is unbuffered and costs two metadata commands, so write records in batches.
func (c *Client) OpenFile(ctx context.Context, name string, flag int, perm fs.FileMode) (*File, error) {
	const modes, others = os.O_WRONLY | os.O_RDWR, os.O_CREATE | os.O_EXCL | os.O_TRUNC | os.O_APPEND
	byMode := [modes + 1]uint32{os.O_RDONLY: unixmode.Read, os.O_WRONLY: unixmode.Write, os.O_RDWR: readWrite}
	access := byMode[flag&modes]
	if flag&^(modes|others) != 0 || access == 0 || flag&os.O_TRUNC != 0 && access == unixmode.Read {
		return nil, pathError("open", name, fs.ErrInvalid)
	}
	core, err := c.openFile(ctx, name, flag, perm, access)
	if err != nil {
		return nil, pathError("open", name, err)
	}
	if access == unixmode.Read {
		core.StopWriting()
	}
	f := c.file(name, core, access)
	f.appends = flag&os.O_APPEND != 0
	return f, nil
}

func (c *Client) openFile(
	ctx context.Context, name string, flag int, perm fs.FileMode, access uint32,
) (core *client.File, err error) {
	creates := flag&os.O_CREATE != 0
	for range openTries {
		if creates {
			if core, err = c.createNew(ctx, name, perm); !errors.Is(err, fs.ErrExist) || flag&os.O_EXCL != 0 {
				return core, err
			}
		}
		if access&unixmode.Write != 0 {
			core, err = c.writer(ctx, name, access)
		} else {
			core, err = c.reader(ctx, name, unixmode.Read)
		}
		if !creates || !errors.Is(err, fs.ErrNotExist) || c.isLink(ctx, name) {
			break
		}
	}
	if err == nil && flag&os.O_TRUNC != 0 {
		if err = core.Truncate(ctx, 0, nil); err != nil {
			core.Release()
		}
	}
	return core, err
}

func (c *Client) isLink(ctx context.Context, name string) bool {
	_, err := c.Readlink(ctx, name)
	return err == nil
}

func (c *Client) createNew(ctx context.Context, name string, perm fs.FileMode) (*client.File, error) {
	dir, base, err := c.parent(ctx, name)
	if err != nil {
		return nil, err
	}
	creation := &wire.Command{Op: wire.OpMknod, Path: clean(name)}
	if err := c.prepareCreation(ctx, creation, perm); err != nil {
		return nil, err
	}
	cmd := &wire.Command{Op: wire.OpCreateAt, Dir: dir, Name: base, Node: &wire.Node{}, Flags: wire.Opens}
	cmd.Set = creation.Set
	core, _, err := c.core.Writer(ctx, cmd)
	return core, err
}

// parent returns the inode of a path's directory, and the path's last element.
func (c *Client) parent(ctx context.Context, name string) (namespace.Inode, string, error) {
	dir, base := path.Split(clean(name))
	if base == "" {
		return 0, "", syscall.EISDIR
	}
	a, err := c.resolve(ctx, dir)
	if err != nil {
		return 0, "", err
	}
	return a.ID, base, nil
}

// resolve returns the file at a path, for a command that takes an inode.
func (c *Client) resolve(ctx context.Context, name string) (*namespace.Attr, error) {
	if err := c.core.AwaitUsable(ctx); err != nil {
		return nil, err
	}
	found, err := c.user().Ask(ctx, &wire.Query{Path: clean(name), Special: true}, 0)
	if err != nil {
		return nil, err
	}
	return &found.Attr, nil
}

// resolveDir is resolve for a directory.
func (c *Client) resolveDir(ctx context.Context, name string) (*namespace.Attr, error) {
	a, err := c.resolve(ctx, name)
	if err == nil && a.Kind != namespace.Dir {
		return nil, syscall.ENOTDIR
	}
	return a, err
}

// Truncate changes the size of the named file. Extending a file adds a hole at its end.
func (c *Client) Truncate(ctx context.Context, name string, size int64) error {
	core, err := c.reader(ctx, name, unixmode.Write)
	if err == nil {
		defer core.Release()
		err = c.dropPrivileges(ctx, core)
	}
	if err == nil {
		err = truncate(ctx, core, size)
	}
	return pathError("truncate", name, err)
}

func truncate(ctx context.Context, f *client.File, size int64) error {
	if size < 0 {
		return fs.ErrInvalid
	}
	return f.Truncate(ctx, size, nil)
}

// RenameNoReplace is like Rename, but returns fs.ErrExist if the destination exists.
func (c *Client) RenameNoReplace(ctx context.Context, from, to string) error {
	dir, name, err := c.parent(ctx, from)
	toDir, toName, toErr := c.parent(ctx, to)
	if err = cmp.Or(err, toErr); err == nil {
		err = c.user().Permit(ctx, &wire.Command{Op: wire.OpRename, Path: clean(from), To: clean(to)})
	}
	if err == nil {
		_, err = c.core.Change(ctx, &wire.Command{Op: wire.OpRenameAt, Dir: dir, Name: name, ToDir: toDir, ToName: toName, Flags: wire.NoReplace})
	}
	return pathError("rename", from, err)
}
