package namespace

import (
	"cmp"
	"path"
	"strings"
)

// Resolve returns what a path leads to, following up to MaxFollow symbolic links. A relative path starts at dir; an
// absolute path or link target starts at Root.
func (t *Tree) Resolve(dir Inode, p string) (Attr, error) {
	followed := 0
	return t.resolve(dir, p, &followed)
}

// ResolveNoFollow is like Resolve for a clean path, but returns a symbolic link at its end.
func (t *Tree) ResolveNoFollow(dir Inode, p string) (Attr, error) {
	parent, name := path.Split(p)
	a, err := t.Resolve(dir, parent)
	if err != nil || name == "" {
		return a, err
	}
	return t.Lookup(a.ID, name)
}

func (t *Tree) resolve(dir Inode, p string, followed *int) (Attr, error) {
	if path.IsAbs(p) {
		dir = Root
	}
	a, err := t.Stat(dir)
	for name := range strings.SplitSeq(p, "/") {
		if err != nil {
			break
		}
		a, err = t.step(a, name, followed)
	}
	return a, err
}

// step resolves one component of a path.
func (t *Tree) step(dir Attr, name string, followed *int) (Attr, error) {
	switch {
	case dir.Kind != Dir:
		return Attr{}, NotDir
	case name == "" || name == ".":
		return dir, nil
	case name == "..":
		return t.dir(cmp.Or(dir.Parent, dir.ID))
	}
	a, err := t.Lookup(dir.ID, name)
	if err != nil || a.Kind != Link {
		return a, err
	}
	if *followed++; *followed > MaxFollow {
		return Attr{}, Loop
	}
	return t.resolve(dir.ID, a.Target, followed)
}
