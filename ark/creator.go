package ark

import (
	"cmp"
	"context"
	"errors"
	"io/fs"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/unixmode"
	"gopherwood/internal/ark/wire"
)

// The permissions of new files and directories, before the umask.
const (
	filePerm fs.FileMode = 0o666
	dirPerm  fs.FileMode = 0o777
)

// asCaller completes a command that creates files, with what its Set leaves open: this process's user and group, and
// perm less its umask. It changes nothing until all servers support that.
func (c *Client) asCaller(ctx context.Context, cmd *wire.Command, perm fs.FileMode) error {
	if err := c.core.Require(ctx, topology.LevelRecovery); errors.Is(err, ErrUpgradeNeeded) {
		return nil
	} else if err != nil {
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
	user := unixmode.Process()
	set.UID, set.GID = cmp.Or(set.UID, &user.UID), cmp.Or(set.GID, &user.GID)
	cmd.Set, cmd.Flags, cmd.Level = &set, cmd.Flags|wire.Owned, topology.LevelRecovery
	return nil
}

// place publishes an unnamed file. Unless set has a mode or an owner, it keeps those of a file that it replaces.
func (c *Client) place(ctx context.Context, temp *client.File, name string, length int64, set *namespace.Update) error {
	cmd := &wire.Command{Path: clean(name), Length: length, Set: set}
	if err := c.asCaller(ctx, cmd, filePerm); err != nil {
		return err
	}
	if cmd.Flags&wire.Owned != 0 && (set == nil || (set.Mode == nil && set.UID == nil && set.GID == nil)) {
		cmd.Flags |= wire.KeepsAccess
	}
	return temp.Place(ctx, cmd)
}
