package localapi

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"syscall"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/unixmode"
	"gopherwood/internal/ark/wire"
)

// entry is a name in a directory that the caller may search.
type entry struct {
	c        *conn
	path     string
	dir      namespace.Attr
	name     string
	existing *namespace.Attr // nil if the name is free
}

func findEntry(ctx context.Context, c *conn, p string) (*entry, error) {
	entries, errs := findEntries(ctx, c, []string{p})
	return entries[0], errs[0]
}

// findEntries looks up the directories of some paths, and then their names.
func findEntries(ctx context.Context, c *conn, paths []string) ([]*entry, []error) {
	entries, errs := make([]*entry, len(paths)), make([]error, len(paths))
	var parents, names []client.Lookup
	parentOf := make(map[string]int)
	for i, p := range paths {
		e := &entry{c: c, path: clean(p)}
		_, e.name = path.Split(e.path)
		entries[i] = e
		if _, known := parentOf[path.Dir(e.path)]; !known {
			parentOf[path.Dir(e.path)] = len(parents)
			q := wire.Query{Path: path.Dir(e.path), Special: true, Guards: true}
			parents = append(parents, client.Lookup{Query: q})
		}
	}
	c.s.client.LookupAll(ctx, parents)
	var found []int
	for i, e := range entries {
		if errs[i] = e.enter(&parents[parentOf[path.Dir(e.path)]]); errs[i] == nil {
			found = append(found, i)
			names = append(names, client.Lookup{Query: wire.Query{Inode: e.dir.ID, Name: e.name}})
		}
	}
	c.s.client.LookupAll(ctx, names)
	for k, i := range found {
		if l := &names[k]; l.Err == nil {
			entries[i].existing = &l.Result.Attr
		} else if !errors.Is(l.Err, fs.ErrNotExist) {
			errs[i] = l.Err
		}
	}
	return entries, errs
}

// enter takes the lookup of the entry's directory.
func (e *entry) enter(parent *client.Lookup) error {
	if err := e.c.caller.checkLookup(parent, 0); err != nil {
		return err
	}
	switch e.dir = parent.Result.Attr; {
	case e.dir.Kind != namespace.Dir:
		return syscall.ENOTDIR
	case e.name == "": // it is the root, which exists
		return nil
	}
	return e.c.caller.check(&e.dir, unixmode.Search)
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
	if err != nil {
		return err
	}
	return e.remove(ctx, flags)
}

func (e *entry) remove(ctx context.Context, flags wire.Flags) error {
	if err := e.checkRemoval(); err != nil {
		return err
	}
	cmd := &wire.Command{Op: wire.OpUnlinkAt, Dir: e.dir.ID, Name: e.name, Flags: flags, By: e.c.remover()}
	_, err := e.c.s.client.Change(ctx, cmd)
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
