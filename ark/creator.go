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

// publish has write fill an unnamed file and return its length, and then gives the file its name, if the caller may.
// Unless set has a mode or an owner, the file keeps those of one that it replaces. For restart, see writeTemp.
func (c *Client) publish(
	ctx context.Context, name string, set *namespace.Update, restart func() bool,
	write func(context.Context, *client.File) (int64, error),
) error {
	cmd := &wire.Command{Op: wire.OpLinkTemp, Path: clean(name), Set: set}
	if !set.ChangesAccess() {
		cmd.Flags |= wire.KeepsAccess
	}
	if err := c.prepareCreation(ctx, cmd, filePerm); err != nil {
		return err
	}
	checked := time.Now()
	temp, err := c.core.CreateTemp(ctx)
	if err != nil {
		return err
	}
	defer temp.Release()
	var length int64
	err = c.writeTemp(ctx, temp, restart, func(ctx context.Context) (err error) {
		length, err = write(ctx, temp)
		return err
	})
	if err == nil && time.Since(checked) > recheckAfter {
		err = c.user().Permit(ctx, cmd)
	}
	if err != nil {
		return err
	}
	cmd.Length = length
	return temp.Place(ctx, cmd)
}
