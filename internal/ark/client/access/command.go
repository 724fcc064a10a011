package access

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"syscall"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Permit checks a command that names files by path, for the user of this process. It removes the setuid and setgid bits
// from cmd.Set that Linux would clear.
func (c *Caller) Permit(ctx context.Context, cmd *wire.Command) error {
	switch {
	case c.Privileged():
		return nil
	case cmd.Op == wire.OpMkdir && cmd.All:
		return c.permitParents(ctx, cmd.Path)
	case cmd.Op == wire.OpSetAttr:
		found, err := c.Ask(ctx, &wire.Query{Path: cmd.Path, Special: true, NoFollow: cmd.NoFollow}, 0)
		if err != nil {
			return err
		}
		return c.PermitUpdate(&found.Attr, cmd.Set)
	}
	paths := []string{cmd.Path}
	if cmd.To != "" {
		paths = append(paths, cmd.To)
	}
	entries, err := c.ownEntries(ctx, paths...)
	if err != nil {
		return err
	}
	switch e, to := entries[0], entries[len(entries)-1]; cmd.Op {
	case wire.OpMkdir, wire.OpMknod, wire.OpCreate, wire.OpLinkTemp:
		return c.permitCreation(e, cmd)
	case wire.OpLink:
		return cmp.Or(c.checkLink(e.Existing), to.checkNewName(cmd))
	case wire.OpRename:
		return e.CheckMove(to)
	case wire.OpRemove:
		if err := e.CheckRemoval(); err != nil || !cmd.All {
			return err
		}
		return c.CheckEmptying(ctx, e.Existing)
	}
	return errOnlyRoot
}

// permitParents checks the first directory of a path that is missing.
func (c *Caller) permitParents(ctx context.Context, p string) error {
	lookups := []client.Lookup{lookupOf(p)}
	for _, dir := range namespace.Above(p) {
		lookups = append(lookups, lookupOf(dir))
	}
	c.LookupAll(ctx, lookups, 0)
	nearest := slices.IndexFunc(lookups, func(l client.Lookup) bool { return !errors.Is(l.Err, fs.ErrNotExist) })
	if nearest <= 0 {
		return lookups[0].Err
	}
	e, err := c.entry(lookups[nearest-1].Query.Path, &lookups[nearest])
	if err != nil {
		return err
	}
	return e.CheckCreation()
}

func (e *Entry) checkNewName(cmd *wire.Command) error {
	if cmd.Replace {
		return e.CheckChange()
	}
	return e.CheckCreation()
}

func (c *Caller) permitCreation(e *Entry, cmd *wire.Command) error {
	var err error
	switch {
	case cmd.Op == wire.OpMkdir || cmd.Op == wire.OpMknod:
		err = e.checkNewName(cmd)
	case e.Existing != nil && c.owns(e.Existing.UID) && cmd.Flags&wire.KeepsAccess == 0: // it sets the mode anyway
		err = e.CheckChange()
	default:
		err = e.CheckPut()
	}
	if err != nil {
		return err
	}
	if cmd.Node != nil && (cmd.Node.Kind == namespace.CharDevice || cmd.Node.Kind == namespace.BlockDevice) {
		return errOnlyRoot
	}
	created := namespace.Attr{UID: c.UID, GID: c.GID}
	if e.Dir.Mode&namespace.Setgid != 0 {
		created.GID = e.Dir.GID
	}
	if cmd.Set != nil && cmd.Set.Mode != nil && cmd.Flags&wire.InheritsGroup != 0 && !c.InGroup(created.GID) {
		*cmd.Set.Mode &^= namespace.Setgid
	}
	return c.PermitUpdate(&created, cmd.Set)
}

// checkLink is Linux's fs.protected_hardlinks, which keeps a user from retaining another's file.
func (c *Caller) checkLink(a *namespace.Attr) error {
	if a == nil {
		return fs.ErrNotExist
	}
	harmless := a.Kind == namespace.File && unixmode.WithoutPrivileges(a.Mode) == a.Mode
	if c.owns(a.UID) || harmless && c.may(ownerOf(a), unixmode.Read|unixmode.Write) {
		return nil
	}
	return refuse(syscall.EPERM, a)
}
