package namespace

import (
	"slices"
	"strings"
)

// ancestry caches the directories that were used lately, with all above them, so that a change does not read its
// way to the root. It never affects a result. The zero value is empty.
type ancestry struct {
	byID   map[Inode]*ancestor
	byName map[Entry]*ancestor // by Dir and Name; only those below the root
}

// ancestor is a directory in an ancestry.
type ancestor struct {
	ID, Parent Inode
	name       string    // see DirNames
	up         *ancestor // nil for the root, and for the top of a removed subtree
	rooted     bool      // it is the root, or below it
	hasXattrs  bool
}

// ancestor returns a directory, or nil for 0. One that does not exist has no parent.
func (t *Tree) ancestor(dir Inode) *ancestor {
	if t.ancestry.byID == nil || len(t.ancestry.byID) > maxAncestors {
		t.ancestry = ancestry{make(map[Inode]*ancestor), make(map[Entry]*ancestor)}
	}
	var unknown []*ancestor
	for dir != 0 && t.ancestry.byID[dir] == nil {
		n, _ := t.get(dir)
		unknown = append(unknown, &ancestor{ID: dir, Parent: n.Parent, name: n.name, hasXattrs: n.Xattrs > 0})
		dir = n.Parent
	}
	up := t.ancestry.byID[dir]
	for _, a := range slices.Backward(unknown) {
		a.up, a.rooted = up, a.ID == Root || up != nil && up.rooted
		t.ancestry.byID[a.ID], up = a, a
		if a.rooted && a.name != "" {
			t.ancestry.byName[Entry{Dir: a.Parent, Name: a.name}] = a
		}
	}
	return up
}

// dropStaleAncestor follows a change of an inode. If others may be below it, it drops them all.
func (t *Tree) dropStaleAncestor(n *inode) {
	switch a := t.ancestry.byID[n.ID]; {
	case a == nil || a.Parent == n.Parent && a.name == n.name && a.hasXattrs == (n.Xattrs > 0):
	case n.subdirs > 0:
		t.ancestry = ancestry{}
	default:
		delete(t.ancestry.byID, a.ID)
		delete(t.ancestry.byName, Entry{Dir: a.Parent, Name: a.name})
	}
}

// skipAncestors follows a relative path through cached directories, and returns the last one with the rest of the path.
func (t *Tree) skipAncestors(dir Inode, p string) (Inode, string) {
	for {
		name, rest, _ := strings.Cut(p, "/")
		next := t.ancestry.byName[Entry{Dir: dir, Name: name}]
		if next == nil {
			return dir, p
		}
		t.conflicts.Add(dir)
		dir, p = next.ID, rest
	}
}

// Inside reports whether directory id is other or one of its descendants.
func (t *Tree) Inside(id, other Inode) bool {
	a := t.ancestor(id)
	if other == Root {
		return a != nil && a.rooted
	}
	for a != nil && a.ID != other {
		a = a.up
	}
	return a != nil
}
