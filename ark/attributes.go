package ark

import (
	"context"
	"io/fs"
	"time"

	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Attributes are values to set on a file. A zero field leaves its attribute unchanged, or at its default in a new file.
// The umask does not apply to Mode. Only the owner may set them, and only root may give a file away.
type Attributes struct {
	Mode     *fs.FileMode // permission, setuid, setgid and sticky bits; others are ignored
	UID, GID *uint32
	ModTime  time.Time // stored to the nanosecond
}

// update returns nil if there is nothing to set.
func (a Attributes) update() *namespace.Update {
	u := namespace.Update{UID: a.UID, GID: a.GID}
	if a.Mode != nil {
		u.Mode = new(unixmode.Bits(*a.Mode))
	}
	if !a.ModTime.IsZero() {
		ms, ns := unixmode.SplitTime(a.ModTime)
		u.Modified, u.ModifiedNs = &ms, ns
	}
	if u == (namespace.Update{}) {
		return nil
	}
	return &u
}

// SetAttributes changes several attributes atomically. It follows symbolic links.
func (c *Client) SetAttributes(ctx context.Context, name string, a Attributes) error {
	return c.change(ctx, "setattr", name, &wire.Command{Op: wire.OpSetAttr, Set: a.update()})
}

// LsetAttributes is like SetAttributes, but if name is a symbolic link, it changes the link itself.
func (c *Client) LsetAttributes(ctx context.Context, name string, a Attributes) error {
	return c.change(ctx, "setattr", name, &wire.Command{Op: wire.OpSetAttr, Set: a.update(), NoFollow: true})
}

// CheckAttributes returns the error with which modes and owners would refuse to set the attributes of a file that this
// package has described. It changes nothing.
func (c *Client) CheckAttributes(file fs.FileInfo, a Attributes) error {
	i, ok := file.(info)
	if !ok {
		return fs.ErrInvalid
	}
	return c.user().PermitUpdate(&i.attr, a.update())
}

// Chmod sets the permission, setuid, setgid and sticky bits.
func (c *Client) Chmod(ctx context.Context, name string, mode fs.FileMode) error {
	return c.SetAttributes(ctx, name, Attributes{Mode: &mode})
}

// Chown sets the numeric owner and group.
func (c *Client) Chown(ctx context.Context, name string, uid, gid uint32) error {
	return c.SetAttributes(ctx, name, Attributes{UID: &uid, GID: &gid})
}

// Chtimes sets the modification time and leaves the access time unchanged. Access times can be set and read only
// through a mount, and reads update them only in a [Cache].
func (c *Client) Chtimes(ctx context.Context, name string, modified time.Time) error {
	return c.SetAttributes(ctx, name, Attributes{ModTime: modified})
}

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
