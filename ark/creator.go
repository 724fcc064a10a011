package ark

import (
	"cmp"
	"context"
	"io/fs"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// The permissions of new files and directories, before the umask.
const (
	filePerm fs.FileMode = 0o666
	dirPerm  fs.FileMode = 0o777
)

// asCaller completes a command that creates files, with what its Set leaves open: this process's user and group, and
// perm less its umask. It waits for a new cluster to bootstrap, which sets the mode of the root.
func (c *Client) asCaller(ctx context.Context, cmd *wire.Command, perm fs.FileMode) error {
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
	return nil
}

// placement is the command that publishes an unnamed file.
type placement struct {
	cmd     *wire.Command
	checked time.Time
}

// placement checks that the caller may publish a file. Unless set has a mode or an owner, the file will keep those of
// one that it replaces.
func (c *Client) placement(ctx context.Context, name string, set *namespace.Update) (placement, error) {
	cmd := &wire.Command{Op: wire.OpLinkTemp, Path: clean(name), Set: set}
	if err := c.asCaller(ctx, cmd, filePerm); err != nil {
		return placement{}, err
	}
	if !set.ChangesAccess() {
		cmd.Flags |= wire.KeepsAccess
	}
	err := c.user().Permit(ctx, cmd)
	return placement{cmd, time.Now()}, err
}

// place publishes an unnamed file.
func (c *Client) place(ctx context.Context, temp *client.File, p placement, length int64) error {
	if time.Since(p.checked) > recheckAfter {
		if err := c.user().Permit(ctx, p.cmd); err != nil {
			return err
		}
	}
	p.cmd.Length = length
	return temp.Place(ctx, p.cmd)
}
