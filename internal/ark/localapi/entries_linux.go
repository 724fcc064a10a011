package localapi

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"syscall"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/unixmode"
	"gopherwood/internal/ark/wire"
)

// entry is a name in a directory that the caller may search.
type entry struct {
	c        *conn
	dir      namespace.Attr
	name     string
	existing *namespace.Attr // nil if the name is free
}

func findEntry(ctx context.Context, c *conn, p string) (*entry, error) {
	dir, name := path.Split(clean(p))
	parent, err := c.lookup(ctx, wire.Query{Path: dir, Special: true}, 0)
	switch {
	case err != nil:
		return nil, err
	case parent.Attr.Kind != namespace.Dir:
		return nil, syscall.ENOTDIR
	}
	if name != "" { // otherwise it is the root, which exists
		if err := c.caller.check(&parent.Attr, unixmode.Search); err != nil {
			return nil, err
		}
	}
	e := &entry{c: c, dir: parent.Attr, name: name}
	return e, e.refresh(ctx)
}

func (e *entry) refresh(ctx context.Context) error {
	a, err := e.c.s.client.Lookup(ctx, e.dir.ID, e.name)
	if e.existing = &a; errors.Is(err, fs.ErrNotExist) {
		e.existing, err = nil, nil
	}
	return err
}

// checkChange checks that the caller may create the name, or remove or replace what it refers to.
func (e *entry) checkChange() error {
	if e.name == "" {
		return syscall.EBUSY
	}
	who := &e.c.caller
	if err := who.check(&e.dir, unixmode.Write|unixmode.Search); err != nil {
		return err
	}
	if e.existing != nil && e.dir.Mode&syscall.S_ISVTX != 0 && !who.owns(&e.dir) && !who.owns(e.existing) {
		return syscall.EPERM
	}
	return nil
}

// checkRemoval is checkChange for a name that must exist.
func (e *entry) checkRemoval() error {
	if e.existing == nil {
		return fs.ErrNotExist
	}
	return e.checkChange()
}

// checkCreation is checkChange for a name that must be free.
func (e *entry) checkCreation() error {
	if e.existing != nil {
		return fs.ErrExist
	}
	return e.checkChange()
}

// creation returns the command that creates the entry for the caller.
func (e *entry) creation(kind namespace.Kind, perm uint32) *wire.Command {
	set := &namespace.Update{Mode: new(perm & uint32(fs.ModePerm)), UID: new(e.c.caller.UID), GID: new(e.c.caller.GID)}
	return &wire.Command{Op: wire.OpCreateAt, Dir: e.dir.ID, Name: e.name, Node: &wire.Node{Kind: kind}, Set: set}
}

func serveMkdir(ctx context.Context, c *conn, q *request, _ *response) error {
	e, err := findEntry(ctx, c, q.names[0])
	if err == nil {
		err = e.checkCreation()
	}
	if err == nil {
		_, err = c.s.client.Change(ctx, e.creation(namespace.Dir, q.Perm))
	}
	return err
}

func serveUnlink(ctx context.Context, c *conn, q *request, _ *response) error {
	return remove(ctx, c, q.names[0], 0)
}

func serveRmdir(ctx context.Context, c *conn, q *request, _ *response) error {
	return remove(ctx, c, q.names[0], wire.IsDir)
}

func remove(ctx context.Context, c *conn, p string, flags wire.Flags) error {
	e, err := findEntry(ctx, c, p)
	if err == nil {
		err = e.checkRemoval()
	}
	if err == nil {
		_, err = c.s.client.Change(ctx, &wire.Command{Op: wire.OpUnlinkAt, Dir: e.dir.ID, Name: e.name, Flags: flags, By: c.remover()})
	}
	return err
}

func serveRename(ctx context.Context, c *conn, q *request, _ *response) error {
	from, err := findEntry(ctx, c, q.names[0])
	if err != nil {
		return err
	}
	if err := from.checkRemoval(); err != nil {
		return err
	}
	to, err := findEntry(ctx, c, q.names[1])
	if err != nil {
		return err
	}
	if from.existing.Kind == namespace.Dir && from.dir.ID != to.dir.ID { // its ".." changes
		if err := c.caller.check(from.existing, unixmode.Write); err != nil {
			return err
		}
	}
	return to.place(ctx, to.checkChange, func(replace bool) error {
		cmd := &wire.Command{Op: wire.OpRenameAt, Dir: from.dir.ID, Name: from.name, ToDir: to.dir.ID, ToName: to.name, By: c.remover()}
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
		if err := put(e.existing != nil); !errors.Is(err, fs.ErrExist) || e.existing != nil || try == nameTries {
			return err
		}
		if err := e.refresh(ctx); err != nil {
			return err
		}
	}
}
