package state

import (
	"cmp"
	"errors"
	"strings"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// ErrNoDisks means that there are no chains for a file.
var ErrNoDisks = errors.New("the file system has no disks yet: gopherwood ark status shows what it is waiting for")

func (t txn) mkdir(c *wire.Command) *wire.Result { return reply(t.makeDirs(c)) }

// makeDirs creates a directory. With All it also creates its parents, and accepts a directory that exists.
func (t txn) makeDirs(c *wire.Command) (namespace.Attr, error) {
	p, parents := strings.Trim(c.Path, "/"), c.All
	if p == "" {
		a, _ := t.names.Stat(namespace.Root) // it always exists
		if !parents {
			return a, namespace.Exists
		}
		return a, nil
	}
	at, made := namespace.Root, namespace.Attr{}
	parts := strings.Split(p, "/")
	for i, name := range parts {
		a, err := t.names.Lookup(at, name)
		last := i == len(parts)-1
		if a.Kind == namespace.Link && (!last || parents) {
			if a, err = t.names.Resolve(at, name); err != nil {
				return a, err
			}
		}
		switch {
		case errors.Is(err, namespace.NotFound) && (last || parents):
			a, err = t.names.Make(t.now, at, name, namespace.Attr{Kind: namespace.Dir, Mode: c.Mode})
			if err == nil && c.Flags&wire.Owned != 0 {
				a, err = t.own(c, a.ID, at)
			}
			if err != nil {
				return a, err
			}
		case err != nil:
			return a, err
		case last && !parents:
			return a, namespace.Exists
		case a.Kind != namespace.Dir:
			return a, namespace.NotDir
		}
		at, made = a.ID, a
	}
	return made, nil
}

// create makes Count files without a name, or for wire.OpCreate a file at Path, in place of any that is there. The
// session has them open.
func (t txn) create(c *wire.Command) *wire.Result {
	if len(t.cluster.Tables) == 0 {
		return &wire.Result{Text: ErrNoDisks.Error()}
	}
	d := &wire.Result{}
	like, _ := t.names.Stat(c.Inode) // usually there is none
	for range min(max(c.Count, 1), MaxTempFiles) {
		layout := cmp.Or(like.Layout, t.layoutAsLogged())
		a, err := t.names.CreateTemp(t.now, sessionOf(c), namespace.Attr{Mode: c.Mode, Layout: layout})
		if id := a.ID; err == nil && c.Op == wire.OpCreate {
			if a, err = t.giveName(id, c); err != nil {
				_ = t.names.Close(sessionOf(c), id) // it is open, so this cannot fail
			}
		}
		if err != nil {
			d.Error, d.Text = splitError(err)
			return d
		}
		t.files++
		d.Files = append(d.Files, a)
	}
	return d
}

// giveName links a temporary file at a command's path, in place of any file that is there.
func (t txn) giveName(id namespace.Inode, c *wire.Command) (namespace.Attr, error) {
	dir, name, err := t.parent(c.Path)
	if err != nil {
		return namespace.Attr{}, err
	}
	a, err := t.names.LinkReplace(t.now, id, dir, name)
	if err == nil && c.Flags&wire.Owned != 0 {
		return t.own(c, id, dir)
	}
	return a, err
}

// linkTemp gives a completely written temporary file its name and length, and closes it.
func (t txn) linkTemp(c *wire.Command) *wire.Result {
	dir, name, err := t.parent(c.Path)
	if t.quotas().Len() > 0 && t.quotas().AdmitFile(dir, name, c.Length) != nil {
		return reply(namespace.Attr{}, namespace.OverQuota)
	}
	var old namespace.Attr
	if err == nil {
		old, _ = t.names.Lookup(dir, name) // there may be none
		_, err = t.names.LinkReplace(t.now, c.Inode, dir, name)
	}
	if err != nil {
		return reply(namespace.Attr{}, err)
	}
	a, err := t.names.Extend(t.now, c.Inode, c.Length, 0)
	if err == nil && c.Set != nil {
		a, err = t.own(keepingAccess(c, &old), c.Inode, dir)
	}
	if err == nil {
		err = t.names.Close(sessionOf(c), c.Inode)
	}
	if err == nil && t.tracksLineage() {
		t.written().Add(c.Inode, namespace.Range{End: c.Length})
		namespace.RecoveryOf(t.names).Seal(c.Inode, true)
	}
	return reply(a, err)
}

// mknod creates a directory, a symbolic link or a special file with its attributes.
func (t txn) mknod(c *wire.Command) *wire.Result {
	if checkNode(c.Node) != nil { // creating it must not fail after the old entry is removed
		return reply(namespace.Attr{}, namespace.Invalid)
	}
	dir, name, err := t.parent(c.Path)
	if err != nil {
		return reply(namespace.Attr{}, err)
	}
	if old, err := t.names.Lookup(dir, name); err == nil && c.Replace {
		if old.Kind == namespace.Dir {
			return reply(namespace.Attr{}, namespace.IsDir)
		}
		if t.quotas().AdmitFile(dir, "", 0) != nil {
			return reply(namespace.Attr{}, namespace.OverQuota)
		}
		if err := t.names.Remove(t.now, dir, name, false); err != nil {
			return reply(namespace.Attr{}, err)
		}
	}
	n := c.Node
	a, err := t.names.Make(t.now, dir, name, namespace.Attr{Kind: n.Kind, Target: n.Target, Major: n.Major, Minor: n.Minor})
	if err != nil {
		return reply(a, err)
	}
	return reply(t.own(c, a.ID, dir))
}

// link gives an inode another name.
func (t txn) link(c *wire.Command) *wire.Result {
	a, err := t.subject(c)
	if err != nil {
		return reply(a, err)
	}
	dir, name, err := t.parent(c.To)
	if err != nil {
		return reply(namespace.Attr{}, err)
	}
	if c.Replace && a.Nlink > 0 { // a temporary file must not get its first name this way
		return reply(t.names.LinkReplace(t.now, a.ID, dir, name))
	}
	return reply(t.names.Link(t.now, a.ID, dir, name))
}

func (t txn) remove(c *wire.Command) *wire.Result {
	dir, name, err := t.parent(c.Path)
	if err == nil && c.Flags&wire.Snapshot != 0 {
		err = t.contents().Copier().DeleteSnapshot(dir, name)
	} else if err == nil {
		err = t.names.Remove(t.now, dir, name, c.All)
	}
	return reply(namespace.Attr{}, err)
}

func (t txn) rename(c *wire.Command) *wire.Result {
	dir, name, err := t.parent(c.Path)
	if err != nil {
		return reply(namespace.Attr{}, err)
	}
	toDir, toName, err := t.parent(c.To)
	if err == nil {
		err = t.names.Rename(t.now, dir, name, toDir, toName)
	}
	return reply(namespace.Attr{}, err)
}
