package state

import (
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// own gives an inode that a command has created by path the attributes in Set. dir has its name.
func (t txn) own(c *wire.Command, id, dir namespace.Inode) (namespace.Attr, error) {
	return t.names.Set(t.now, id, func(a *namespace.Attr) {
		c.Set.Apply(a)
		if c.Flags&wire.InheritsGroup != 0 {
			parent, _ := t.names.Stat(dir) // it has just got the name
			inheritGroup(a, &parent)
		}
	})
}

// inheritGroup applies the setgid bit of a directory to a new inode in it.
func inheritGroup(a, dir *namespace.Attr) {
	if dir.Mode&namespace.Setgid == 0 {
		return
	}
	a.GID = dir.GID
	if a.Kind == namespace.Dir {
		a.Mode |= namespace.Setgid
	}
}

// keepingAccess returns a command that gives its file the permissions of the one that it replaces, like a write in
// place. The owner stays too, unless the caller could not have written to that file.
func keepingAccess(c *wire.Command, old *namespace.Attr) *wire.Command {
	const permissions, othersWrite = 0o777, 0o022
	if c.Flags&wire.KeepsAccess == 0 || c.Set == nil || old.ID == 0 || old.Kind != namespace.File {
		return c
	}
	kept, set := *c, *c.Set
	kept.Set, set.Mode = &set, new(old.Mode&permissions)
	if set.UID == nil || *set.UID == 0 || *set.UID == old.UID || old.Mode&othersWrite != 0 {
		set.UID, set.GID, kept.Flags = &old.UID, &old.GID, c.Flags&^wire.InheritsGroup
	}
	return &kept
}
