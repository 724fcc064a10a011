package ark

import (
	"context"
	"io/fs"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// XattrMode specifies whether [Client.Setxattr] requires the attribute to exist.
type XattrMode int

// Modes for [Client.Setxattr]. XattrAny creates or replaces the attribute.
const (
	XattrAny     XattrMode = iota
	XattrCreate            // fs.ErrExist if it exists
	XattrReplace           // ErrNoAttribute if it does not
)

// Getxattr returns the value of an extended attribute, or [ErrNoAttribute]. All extended attribute methods follow
// symbolic links. Mounts show only the names that begin with "user.", "trusted." or "security.".
func (c *Client) Getxattr(ctx context.Context, name, attr string) ([]byte, error) {
	if err := namespace.CheckXattr(attr, 0); err != nil {
		return nil, pathError("getxattr", name, err)
	}
	a, err := c.queryPath(ctx, name, &wire.Query{Xattr: attr})
	if err != nil {
		return nil, pathError("getxattr", name, err)
	}
	return []byte(a.Value), nil
}

// Listxattr returns the sorted names of a file's extended attributes.
func (c *Client) Listxattr(ctx context.Context, name string) ([]string, error) {
	a, err := c.queryPath(ctx, name, &wire.Query{Xattrs: true})
	if err != nil {
		return nil, pathError("listxattr", name, err)
	}
	return c.user().VisibleXattrs(a.Names), nil
}

// Setxattr sets an extended attribute. Names are limited to 255 bytes and values to 64 KiB. A file can have up to 1,024
// attributes, totaling 256 KiB.
func (c *Client) Setxattr(ctx context.Context, name, attr string, value []byte, mode XattrMode) error {
	flags, known := map[XattrMode]wire.Flags{XattrAny: 0, XattrCreate: wire.NoReplace, XattrReplace: wire.MustExist}[mode]
	if !known {
		return pathError("setxattr", name, fs.ErrInvalid)
	}
	return pathError("setxattr", name, c.changeXattr(ctx, name, &wire.Command{Op: wire.OpSetXattr, Name: attr, Value: string(value), Flags: flags}))
}

// Removexattr removes an extended attribute, or returns [ErrNoAttribute].
func (c *Client) Removexattr(ctx context.Context, name, attr string) error {
	return pathError("removexattr", name, c.changeXattr(ctx, name, &wire.Command{Op: wire.OpRemoveXattr, Name: attr}))
}

func (c *Client) queryPath(ctx context.Context, name string, q *wire.Query) (*wire.QueryResult, error) {
	a, err := c.resolve(ctx, name)
	if err == nil && q.Xattr != "" {
		err = c.user().CheckGetxattr(a, q.Xattr)
	}
	if err != nil {
		return nil, err
	}
	q.Inode = a.ID
	return c.core.Ask(ctx, q)
}

func (c *Client) changeXattr(ctx context.Context, name string, cmd *wire.Command) error {
	if err := namespace.CheckXattr(cmd.Name, len(cmd.Value)); err != nil {
		return err
	}
	a, err := c.resolve(ctx, name)
	if err != nil {
		return err
	}
	if err := c.user().CheckSetxattr(a, cmd.Name); err != nil {
		return err
	}
	cmd.Inode = a.ID
	_, err = c.core.Change(ctx, cmd)
	return err
}
