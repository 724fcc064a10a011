package namespace

import (
	"path"
	"slices"
	"strings"
)

// DirNames keeps each directory's name in its inode, so that its path can be found from its number. Directories
// from before version 0.4.0 get their names in steps.
type DirNames struct{ t *Tree }

// DirNamesOf returns the names of a tree's directories.
func DirNamesOf(t *Tree) DirNames { return DirNames{t} }

// Begin makes new links record their names. It may be called again.
func (d DirNames) Begin() {
	if !d.t.totals.Naming {
		d.t.totals.Naming, d.t.totals.NamedTo = true, string([]byte{entryTable})
	}
}

// Pending reports whether Step has work left.
func (d DirNames) Pending() bool { return d.t.totals.NamedTo != "" }

// Complete reports whether all directories have their names.
func (d DirNames) Complete() bool { return d.t.totals.Naming && !d.Pending() }

// Step visits up to limit entries.
func (d DirNames) Step(limit int) {
	t := d.t
	if !d.Pending() {
		return
	}
	page := first(limit, t.entries(rest([]byte(t.totals.NamedTo+"\x00"))))
	for _, e := range page {
		if t.totals.NamedTo = string(nameKey(entryTable, e.Dir, e.Name)); e.Kind == Dir {
			t.update(e.ID, func(n *inode) { n.name = e.Name })
		}
	}
	if len(page) < limit {
		t.totals.NamedTo = ""
	}
}

// Path returns the path of a name in a directory, or without a name of the directory itself. It returns NotFound for one in a
// removed subtree, and TooLong beyond MaxKeptPath.
func (d DirNames) Path(dir Inode, name string) (string, error) {
	names, bytes := []string{name}, len(name)
	if name == "" {
		names = nil
	}
	for a := d.t.ancestor(dir); a == nil || a.ID != Root; a = a.up {
		if a == nil || a.up == nil {
			return "", NotFound
		}
		if bytes += 1 + len(a.name); bytes > MaxKeptPath {
			return "", TooLong
		}
		names = append(names, a.name)
	}
	slices.Reverse(names)
	return "/" + strings.Join(names, "/"), nil
}

// FilePaths returns a path for those files that are still in the directory that they were last linked into. It reads up to limit
// entries.
func (d DirNames) FilePaths(files []Inode, limit int) map[Inode]string {
	paths, wanted := make(map[Inode]string), make(map[Inode]map[Inode]bool)
	for _, id := range files {
		if n, _ := d.t.get(id); n.Nlink > 0 && n.lastDir != 0 {
			if wanted[n.lastDir] == nil {
				wanted[n.lastDir] = make(map[Inode]bool)
			}
			wanted[n.lastDir][id] = true
		}
	}
	for dir, left := range wanted {
		for e := range d.t.entries(entriesOf(dir)) {
			if left[e.ID] {
				paths[e.ID], _ = d.Path(dir, e.Name)
				delete(left, e.ID)
			}
			if limit--; limit <= 0 || len(left) == 0 {
				break
			}
		}
	}
	return paths
}

// Above returns the directories above a clean path, the nearest first.
func Above(p string) (dirs []string) {
	for path.IsAbs(p) && p != "/" {
		p = p[:max(strings.LastIndexByte(p, '/'), 1)]
		dirs = append(dirs, p)
	}
	return dirs
}

// IsWithin reports whether a clean path is dir, or below it.
func IsWithin(p, dir string) bool {
	rest, ok := strings.CutPrefix(p, dir)
	return ok && (rest == "" || rest[0] == '/' || dir == "/")
}
