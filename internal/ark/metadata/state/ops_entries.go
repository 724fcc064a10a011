package state

import (
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// createAt creates an inode of any kind as Name in Dir.
func (t txn) createAt(c *wire.Command) *wire.Result {
	id, err := t.createInode(c)
	return t.withGrant(c, t.describe(c, err, id))
}

// createInode creates the inode and its entry. A regular file gets a layout, but no chunks until it is written.
func (t txn) createInode(c *wire.Command) (namespace.Inode, error) {
	dir, err := t.pins().Stat(c.Dir)
	if err != nil {
		return 0, err
	}
	n := c.Node
	a := namespace.Attr{Kind: n.Kind, Target: n.Target, Major: n.Major, Minor: n.Minor}
	opens := n.Kind == namespace.File && c.Flags&wire.Opens != 0
	if n.Kind == namespace.File {
		if len(t.cluster.Tables) == 0 {
			return 0, ErrNoDisks
		}
		a.Layout = t.layoutAsLogged()
	}
	if c.Name == "" && opens { // O_TMPFILE
		a, err = t.names.CreateTemp(t.now, sessionOf(c), a)
		t.quotas().Intend(a.ID, c.Dir)
	} else if a, err = t.names.Make(t.now, c.Dir, c.Name, a); err == nil && opens {
		_, err = t.names.Open(sessionOf(c), a.ID)
	}
	if err != nil {
		return 0, err
	}
	if n.Kind == namespace.File {
		t.files++
	}
	_, err = t.names.Set(t.now, a.ID, func(a *namespace.Attr) {
		a.Accessed, a.HasAccessed = t.now, true
		c.Set.Apply(a)
		inheritGroup(a, &dir)
	})
	return a.ID, err
}

func (t txn) linkAt(c *wire.Command) *wire.Result {
	a, err := t.pins().Stat(c.Inode)
	if err != nil {
		return t.describe(c, err, c.Inode)
	}
	_, err = t.lookup(c.Dir, c.Name)
	switch {
	case err == nil && !c.Replace:
		err = namespace.Exists
	case err == nil || err == namespace.NotFound:
		_, err = t.names.LinkReplace(t.now, a.ID, c.Dir, c.Name) // unlike Link, this accepts an open file without a name
	}
	return t.describe(c, err, c.Inode)
}

// unlinkAt is unlink and rmdir.
func (t txn) unlinkAt(c *wire.Command) *wire.Result {
	a, err := t.lookup(c.Dir, c.Name)
	switch wantDir := c.Flags&wire.IsDir != 0; {
	case err != nil:
		return t.describe(c, err)
	case wantDir && a.Kind != namespace.Dir:
		return t.describe(c, namespace.NotDir)
	case !wantDir && a.Kind == namespace.Dir:
		return t.describe(c, namespace.IsDir)
	}
	return t.withGrant(c, t.describe(c, t.names.Remove(t.now, c.Dir, c.Name, false), a.ID))
}

func (t txn) renameAt(c *wire.Command) *wire.Result {
	moved, err := t.lookup(c.Dir, c.Name)
	if err != nil {
		return t.describe(c, err)
	}
	replaced, err := t.lookup(c.ToDir, c.ToName)
	switch {
	case err != nil && err != namespace.NotFound:
	case c.Flags&wire.Exchange != 0:
		err = namespace.Exchange(t.names, t.now, c.Dir, c.Name, c.ToDir, c.ToName)
	case c.Flags&wire.NoReplace != 0 && err == nil:
		err = namespace.Exists
	default:
		err = t.names.Rename(t.now, c.Dir, c.Name, c.ToDir, c.ToName)
	}
	return t.describe(c, err, moved.ID, replaced.ID)
}
