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
// through a mount, and reads never update them.
func (c *Client) Chtimes(ctx context.Context, name string, modified time.Time) error {
	return c.SetAttributes(ctx, name, Attributes{ModTime: modified})
}
