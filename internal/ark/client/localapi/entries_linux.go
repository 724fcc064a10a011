package localapi

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"
	"syscall"
	"time"

	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func (c *conn) findEntry(ctx context.Context, p string) (*access.Entry, error) {
	entries, errs := c.caller.Entries(ctx, []string{p})
	return entries[0], errs[0]
}

// creation returns the command that creates an entry for the caller.
func (c *conn) creation(e *access.Entry, kind namespace.Kind, perm uint32) *wire.Command {
	set := &namespace.Update{Mode: new(perm & uint32(fs.ModePerm)), UID: new(c.caller.UID), GID: new(c.caller.GID)}
	return &wire.Command{Op: wire.OpCreateAt, Dir: e.Dir.ID, Name: e.Name, Node: &wire.Node{Kind: kind}, Set: set}
}

func serveMkdir(ctx context.Context, c *conn, q *request, _ *response) error {
	e, err := c.findEntry(ctx, q.names[0])
	if err == nil {
		err = e.CheckCreation()
	}
	if err == nil {
		_, err = c.s.client.Change(ctx, c.creation(e, namespace.Dir, q.Perm))
	}
	return err
}

// serveTouch sets the times of a file to now, as its owner and anybody who may write to it can.
func serveTouch(ctx context.Context, c *conn, q *request, _ *response) error {
	found, err := c.caller.Ask(ctx, &wire.Query{Path: q.names[0], Special: true}, 0)
	if err == nil && found.Attr.UID != c.caller.UID {
		err = c.caller.Check(&found.Attr, unixmode.Write)
	}
	if err != nil {
		return err
	}
	ms, ns := unixmode.SplitTime(time.Now())
	now := &namespace.Update{Modified: &ms, ModifiedNs: ns, Accessed: &ms, AccessedNs: ns}
	_, err = c.s.cache.SetAttr(ctx, found.Attr.ID, now)
	return err
}

// serveRemove serves unlink, and with wire.IsDir rmdir.
func serveRemove(flags wire.Flags) func(context.Context, *conn, *request, *response) error {
	return func(ctx context.Context, c *conn, q *request, _ *response) error {
		e, err := c.findEntry(ctx, q.names[0])
		if err != nil {
			return err
		}
		return c.remove(ctx, e, flags)
	}
}

func (c *conn) remove(ctx context.Context, e *access.Entry, flags wire.Flags) error {
	if err := e.CheckRemoval(); err != nil {
		return err
	}
	cmd := &wire.Command{Op: wire.OpUnlinkAt, Dir: e.Dir.ID, Name: e.Name, Flags: flags, By: c.remover()}
	_, err := c.s.client.Change(ctx, cmd)
	return err
}

func serveRename(ctx context.Context, c *conn, q *request, _ *response) error {
	from, err := c.findEntry(ctx, q.names[0])
	if err != nil {
		return err
	}
	if err := from.CheckRemoval(); err != nil {
		return err
	}
	to, err := c.findEntry(ctx, q.names[1])
	if err != nil {
		return err
	}
	check := func() error { return from.CheckMove(to) }
	return place(ctx, to, check, func(replace bool) error {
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
func place(ctx context.Context, e *access.Entry, check func() error, put func(replace bool) error) error {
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
func (c *conn) target(ctx context.Context, e *access.Entry) (*access.Entry, error) {
	if !isLink(e) {
		return e, nil
	}
	// This checks every directory on the way. The walk below can't see those above a mounted subdirectory.
	_, err := c.caller.Ask(ctx, &wire.Query{Path: e.Path, Special: true}, 0)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	dir, rest := "/", strings.Split(e.Path, "/")[1:]
	for links := 0; links <= maxLinks; {
		p := path.Join(dir, rest[0])
		next, err := c.findEntry(ctx, p)
		switch rest = rest[1:]; {
		case err == nil && isLink(next):
			if len(rest) == 0 && c.isProtected(next) {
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

func isLink(e *access.Entry) bool { return e.Existing != nil && e.Existing.Kind == namespace.Link }

// isProtected reports whether Linux would refuse to follow a link, with fs.protected_symlinks.
func (c *conn) isProtected(e *access.Entry) bool {
	const shared = syscall.S_ISVTX | syscall.S_IWOTH
	return e.Dir.Mode&shared == shared && e.Existing.UID != c.caller.UID && e.Existing.UID != e.Dir.UID
}
