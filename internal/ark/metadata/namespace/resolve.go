package namespace

import (
	"cmp"
	"path"
	"strings"
)

// Resolve returns what a path leads to, following up to MaxFollow symbolic links. A relative path starts at dir; an
// absolute path or link target starts at Root.
func (t *Tree) Resolve(dir Inode, p string) (Attr, error) { return (&Walk{Tree: t}).Resolve(dir, p) }

// Walk resolves one path.
type Walk struct {
	Tree     *Tree
	NoFollow bool // returns a symbolic link at the end of the path, which must be clean
	// Searched, if not nil, is called for each directory in which a name is looked up.
	Searched func(dir Attr)

	followed int
}

// Resolve is [Tree.Resolve].
func (w *Walk) Resolve(dir Inode, p string) (Attr, error) {
	if !w.NoFollow {
		return w.resolve(dir, p)
	}
	parent, name := path.Split(p)
	a, err := w.resolve(dir, parent)
	if err != nil {
		return a, err
	}
	return w.step(a, name)
}

func (w *Walk) resolve(dir Inode, p string) (Attr, error) {
	if path.IsAbs(p) {
		dir, p = Root, p[1:]
	}
	if w.Searched == nil {
		dir, p = w.Tree.skipAncestors(dir, p)
	}
	a, err := w.Tree.Stat(dir)
	for name := range strings.SplitSeq(p, "/") {
		if err != nil {
			break
		}
		parent := a.ID
		if a, err = w.step(a, name); err == nil && a.Kind == Link {
			a, err = w.follow(parent, a.Target)
		}
	}
	return a, err
}

// step looks up one component of a path.
func (w *Walk) step(dir Attr, name string) (Attr, error) {
	if dir.Kind != Dir {
		return Attr{}, NotDir
	}
	if name != "" && w.Searched != nil {
		w.Searched(dir)
	}
	switch name {
	case "", ".":
		return dir, nil
	case "..":
		return w.Tree.dir(cmp.Or(dir.Parent, dir.ID))
	}
	return w.Tree.Lookup(dir.ID, name)
}

func (w *Walk) follow(dir Inode, target string) (Attr, error) {
	if w.followed++; w.followed > MaxFollow {
		return Attr{}, Loop
	}
	return w.resolve(dir, target)
}
