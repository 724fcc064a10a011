package state

import (
	"path"
	"slices"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// find resolves a path, following symbolic links.
func (v *value) find(p string) (namespace.Attr, error) { return v.names.Resolve(namespace.Root, p) }

// parent returns the directory of a path, and the name in it. The root has neither.
func (v *value) parent(p string) (namespace.Inode, string, error) {
	dir, name := path.Split(p)
	if name == "" {
		return 0, "", namespace.Invalid
	}
	a, err := v.find(dir)
	return a.ID, name, err
}

// lookup returns the entry of a directory, or without a name the inode itself.
func (v *value) lookup(id namespace.Inode, name string) (namespace.Attr, error) {
	a, err := v.pins().Stat(id)
	switch {
	case err != nil || name == "":
		return a, err
	case len(name) > namespace.MaxName:
		return namespace.Attr{}, namespace.TooLong
	}
	return v.names.Lookup(id, name)
}

// resolve returns the inode that a query names.
func (v *value) resolve(q *wire.Query) (namespace.Attr, error) {
	if q.Inode == 0 {
		return (&namespace.Walk{Tree: v.names, NoFollow: q.NoFollow}).Resolve(namespace.Root, q.Path)
	}
	return v.lookup(q.Inode, q.Name)
}

// guards returns wire.QueryResult.Guards.
func (v *value) guards(q *wire.Query) (guards []wire.Guard) {
	const searchableByAll = 0o111
	walk := namespace.Walk{Tree: v.names, NoFollow: q.NoFollow, Searched: func(dir namespace.Attr) {
		if g := (wire.Guard{Mode: dir.Mode, UID: dir.UID, GID: dir.GID}); g.Mode&searchableByAll != searchableByAll && !slices.Contains(guards, g) {
			guards = append(guards, g)
		}
	}}
	_, _ = walk.Resolve(namespace.Root, q.Path)
	return guards
}

// staysWithin reports whether a query's path ends in wire.Query.Within, and on its way searches only that tree and the
// directories above it. So neither a result nor an error tells anything about the rest.
func staysWithin(v *value, q *wire.Query) bool {
	inside := map[namespace.Inode]bool{q.Within: true}
	strayed, endsInside := false, false
	enter := func(dir namespace.Attr) {
		endsInside = inside[dir.ID] || inside[dir.Parent]
		inside[dir.ID] = endsInside
		strayed = strayed || !endsInside && !v.names.Inside(q.Within, dir.ID)
	}
	walk := namespace.Walk{Tree: v.names, NoFollow: q.NoFollow, Searched: enter}
	if a, err := walk.Resolve(namespace.Root, q.Path); err == nil && a.Kind == namespace.Dir {
		enter(a)
	}
	return endsInside && !strayed
}

// subject returns the inode that a command names by number or by path.
func (v *value) subject(c *wire.Command) (namespace.Attr, error) {
	if c.Inode != 0 && !declaresPOSIX(c) {
		return v.statWithoutPins(c.Inode)
	}
	return v.resolve(&wire.Query{Inode: c.Inode, Path: c.Path, NoFollow: c.NoFollow})
}
