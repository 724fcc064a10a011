package localapi

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"
	"syscall"

	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// entry is a name that a connection may change.
type entry struct {
	*access.Entry
	c *conn
}

func findEntry(ctx context.Context, c *conn, p string) (*entry, error) {
	entries, errs := findEntries(ctx, c, []string{p})
	return entries[0], errs[0]
}

func findEntries(ctx context.Context, c *conn, names []string) ([]*entry, []error) {
	found, errs := c.caller.Entries(ctx, cleanAll(names))
	entries := make([]*entry, len(names))
	for i, e := range found {
		entries[i] = &entry{e, c}
	}
	return entries, errs
}

// creation returns the command that creates the entry for the caller.
func (e *entry) creation(kind namespace.Kind, perm uint32) *wire.Command {
	set := &namespace.Update{Mode: new(perm & uint32(fs.ModePerm)), UID: new(e.c.caller.UID), GID: new(e.c.caller.GID)}
	return &wire.Command{Op: wire.OpCreateAt, Dir: e.Dir.ID, Name: e.Name, Node: &wire.Node{Kind: kind}, Set: set}
}

func serveMkdir(ctx context.Context, c *conn, q *request, _ *response) error {
	e, err := findEntry(ctx, c, q.names[0])
	if err == nil {
		err = e.CheckCreation()
	}
	if err == nil {
		_, err = c.s.client.Change(ctx, e.creation(namespace.Dir, q.Perm))
	}
	return err
}

// serveRemove serves unlink, and with wire.IsDir rmdir.
func serveRemove(flags wire.Flags) func(context.Context, *conn, *request, *response) error {
	return func(ctx context.Context, c *conn, q *request, _ *response) error {
		e, err := findEntry(ctx, c, q.names[0])
		if err != nil {
			return err
		}
		return e.remove(ctx, flags)
	}
}

func (e *entry) remove(ctx context.Context, flags wire.Flags) error {
	if err := e.CheckRemoval(); err != nil {
		return err
	}
	cmd := &wire.Command{Op: wire.OpUnlinkAt, Dir: e.Dir.ID, Name: e.Name, Flags: flags, By: e.c.remover()}
	_, err := e.c.s.client.Change(ctx, cmd)
	return err
}

func serveRename(ctx context.Context, c *conn, q *request, _ *response) error {
	from, err := findEntry(ctx, c, q.names[0])
	if err != nil {
		return err
	}
	if err := from.CheckRemoval(); err != nil {
		return err
	}
	to, err := findEntry(ctx, c, q.names[1])
	if err != nil {
		return err
	}
	check := func() error { return from.CheckMove(to.Entry) }
	return to.place(ctx, check, func(replace bool) error {
		cmd := &wire.Command{Op: wire.OpRenameAt, Dir: from.Dir.ID, Name: from.Name, ToDir: to.Dir.ID, ToName: to.Name, By: c.remover()}
		if !replace {
			cmd.Flags = wire.NoReplace
		}
		_, err := c.s.client.Change(ctx, cmd)
		return err
	})
}

// place calls put once check has passed. put may replace only what has been checked: if the name was free and another
// client takes it, both are repeated.
func (e *entry) place(ctx context.Context, check func() error, put func(replace bool) error) error {
	for try := 1; ; try++ {
		if err := check(); err != nil {
			return err
		}
		if err := put(e.Existing != nil); !errors.Is(err, fs.ErrExist) || e.Existing != nil || try == nameTries {
			return err
		}
		if err := e.Refresh(ctx); err != nil {
			return err
		}
	}
}

// target returns the entry that a write to e changes: e, or the end of its symbolic links, which may be a free name.
func (e *entry) target(ctx context.Context) (*entry, error) {
	if !e.isLink() {
		return e, nil
	}
	// This checks every directory on the way. The walk below can't see those above a mounted subdirectory.
	_, err := e.c.lookup(ctx, wire.Query{Path: e.Path, Special: true}, 0)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	dir, rest := "/", strings.Split(e.Path, "/")[1:]
	for links := 0; links <= maxLinks; {
		p := path.Join(dir, rest[0])
		next, err := findEntry(ctx, e.c, p)
		switch rest = rest[1:]; {
		case err == nil && next.isLink():
			if len(rest) == 0 && next.isProtected() {
				return nil, refuse(syscall.EACCES, "%s is another user's link in a shared directory", p)
			}
			if path.IsAbs(next.Existing.Target) {
				dir = "/"
			}
			rest = append(strings.Split(next.Existing.Target, "/"), rest...)
			links++
		case len(rest) == 0:
			return next, err
		case err == nil && next.Existing == nil:
			return nil, fs.ErrNotExist
		case err != nil && failureOf(err).Errno != syscall.EACCES:
			return nil, err
		default:
			dir = p
		}
	}
	return nil, syscall.ELOOP
}

func (e *entry) isLink() bool { return e.Existing != nil && e.Existing.Kind == namespace.Link }

// isProtected reports whether Linux would refuse to follow the link, with fs.protected_symlinks.
func (e *entry) isProtected() bool {
	const shared = syscall.S_ISVTX | syscall.S_IWOTH
	return e.Dir.Mode&shared == shared && e.Existing.UID != e.c.caller.UID && e.Existing.UID != e.Dir.UID
}
