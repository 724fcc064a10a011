package access

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"syscall"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/lists"
)

// toChange is what adding or removing an entry needs of its directory.
const toChange = unixmode.Write | unixmode.Search

// Entry is a name in a directory that the caller may search.
type Entry struct {
	Path     string
	Dir      namespace.Attr
	Name     string          // empty for the root
	Existing *namespace.Attr // nil if the name is free

	c *Caller
}

// Entries looks up the directories of some clean paths, and then the names in those inodes. A caller who swaps a
// symbolic link in between therefore can't have one directory checked and another one changed.
func (c *Caller) Entries(ctx context.Context, paths []string) ([]*Entry, []error) {
	entries, errs := make([]*Entry, len(paths)), make([]error, len(paths))
	dirs := lists.Map(paths, path.Dir)
	parents, parentOf := c.lookupDistinct(ctx, dirs, wire.Query{Special: true}, 0)
	var names []client.Lookup
	var found []int
	for i, p := range paths {
		if entries[i], errs[i] = c.entry(p, &parents[parentOf[dirs[i]]]); errs[i] == nil {
			found = append(found, i)
			names = append(names, client.Lookup{Query: wire.Query{Inode: entries[i].Dir.ID, Name: entries[i].Name}})
		}
	}
	c.Client.LookupAll(ctx, names)
	for k, i := range found {
		errs[i] = entries[i].take(&names[k])
	}
	return entries, errs
}

// ownEntries is Entries with one request, for the user of this process.
func (c *Caller) ownEntries(ctx context.Context, paths ...string) (entries []*Entry, err error) {
	var lookups []client.Lookup
	for _, p := range paths {
		name := client.Lookup{Query: wire.Query{Path: p, Special: true, NoFollow: true}}
		lookups = append(lookups, lookupOf(path.Dir(p)), name)
	}
	c.LookupAll(ctx, lookups, 0)
	for i, p := range paths {
		e, err := c.entry(p, &lookups[2*i])
		if err == nil {
			err = e.take(&lookups[2*i+1])
		}
		if err != nil {
			return nil, err
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// entry returns a name in the directory that a lookup has found.
func (c *Caller) entry(p string, parent *client.Lookup) (*Entry, error) {
	if parent.Err != nil {
		return nil, parent.Err
	}
	e := &Entry{Path: p, Dir: c.upgraded(parent.Result.Attr), c: c}
	_, e.Name = path.Split(p)
	switch {
	case e.Dir.Kind != namespace.Dir:
		return nil, syscall.ENOTDIR
	case e.Name == "":
		return e, nil
	}
	return e, c.Check(&e.Dir, unixmode.Search)
}

// upgraded returns a directory with the mode that the upgrade to topology.LevelLeases will give it.
func (c *Caller) upgraded(dir namespace.Attr) namespace.Attr {
	if dir.IsInitialRoot() && c.Client.Level() < topology.LevelLeases && c.Client.Certificate() == nil {
		dir.Mode = namespace.SharedRootMode
	}
	return dir
}

// take takes the lookup of the name.
func (e *Entry) take(l *client.Lookup) error {
	e.Existing = nil
	if l.Err == nil {
		e.Existing = &l.Result.Attr
	} else if !errors.Is(l.Err, fs.ErrNotExist) {
		return l.Err
	}
	return nil
}

// Refresh looks the name up again.
func (e *Entry) Refresh(ctx context.Context) error {
	var l client.Lookup
	l.Result, l.Err = e.c.Client.Ask(ctx, &wire.Query{Inode: e.Dir.ID, Name: e.Name})
	return e.take(&l)
}

// CheckChange checks that the caller may create the name, or remove or replace what it refers to.
func (e *Entry) CheckChange() error {
	if e.Name == "" {
		return syscall.EBUSY
	}
	if err := e.c.Check(&e.Dir, toChange); err != nil {
		return err
	}
	if e.Existing != nil && e.c.isStuck(ownerOf(&e.Dir), e.Existing.UID) {
		return refuse(syscall.EPERM, e.Existing)
	}
	return nil
}

// isStuck reports whether a directory's sticky bit protects a user's entry from the caller.
func (c *Caller) isStuck(dir namespace.Owner, uid uint32) bool {
	return dir.Mode&syscall.S_ISVTX != 0 && !c.owns(dir.UID) && !c.owns(uid)
}

// CheckRemoval is CheckChange for a name that must exist.
func (e *Entry) CheckRemoval() error {
	if e.Existing == nil {
		return fs.ErrNotExist
	}
	return e.CheckChange()
}

// CheckCreation is CheckChange for a name that must be free.
func (e *Entry) CheckCreation() error {
	if e.Existing != nil {
		return fs.ErrExist
	}
	return e.CheckChange()
}

// CheckPut is CheckChange for a new file that takes the name. Replacing a file that way is also a write to it.
func (e *Entry) CheckPut() error {
	if e.Existing != nil {
		if e.Existing.Kind == namespace.Dir {
			return syscall.EISDIR
		}
		if err := e.c.Check(e.Existing, unixmode.Write); err != nil {
			return err
		}
	}
	return e.CheckChange()
}

// CheckMove checks that the caller may rename the entry.
func (e *Entry) CheckMove(to *Entry) error {
	if err := e.CheckRemoval(); err != nil {
		return err
	}
	if e.Existing.Kind == namespace.Dir && e.Dir.ID != to.Dir.ID { // its ".." changes
		if err := e.c.Check(e.Existing, unixmode.Write); err != nil {
			return err
		}
	}
	return to.CheckChange()
}

// CheckEmptying checks that the caller may remove everything below a directory, one entry at a time.
func (c *Caller) CheckEmptying(ctx context.Context, top *namespace.Attr) error {
	if c.Privileged() || top.Kind != namespace.Dir {
		return nil
	}
	refusal := c.Check(top, ToList|toChange)
	if refusal == nil && top.Subdirs == 0 && (top.Mode&syscall.S_ISVTX == 0 || c.owns(top.UID)) {
		return nil
	}
	for after := ""; ; {
		page, err := c.Client.Ask(ctx, &wire.Query{Inode: top.ID, List: true, After: after, Count: listNames})
		switch {
		case errors.Is(err, fs.ErrNotExist): // another client has removed it
			return nil
		case err != nil:
			return err
		case refusal != nil && len(page.Names) > 0:
			return refusal
		}
		for i := range page.Attrs {
			if c.isStuck(ownerOf(top), page.Attrs[i].UID) {
				return refuse(syscall.EPERM, &page.Attrs[i])
			}
			if err := c.CheckEmptying(ctx, &page.Attrs[i]); err != nil {
				return err
			}
		}
		if len(page.Names) < listNames {
			return nil
		}
		after = page.Names[listNames-1]
	}
}
