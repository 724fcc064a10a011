package state

import (
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/lists"
)

// Query serves a query from this server's state. The result is void if there is an obstacle, or if Err returns an error
// afterward.
func (s *State) Query(q *wire.Query) (*wire.QueryResult, *Obstacle) {
	v := s.Read()
	defer v.Release()
	return v.tryQuery(q)
}

func (v *value) tryQuery(q *wire.Query) (*wire.QueryResult, *Obstacle) {
	conflicts := v.delegations().Watch(q.Holder)
	r := v.answer(q)
	conflicts.Add(r.Attr.ID)
	o := delegationObstacle(conflicts)
	if o == nil && r.Attr.Inline && q.Range != nil { // a client that asks about a missing chunk then reads it again
		o = &Obstacle{Inline: r.Attr.ID}
	}
	return r, o
}

func (v *value) answer(q *wire.Query) *wire.QueryResult {
	if q.Within != 0 && q.Inode == 0 && !staysWithin(v, q) {
		return &wire.QueryResult{Error: namespace.Outside}
	}
	r := &wire.QueryResult{Moved: v.moved(q.Via), Generation: v.lineage.Generation}
	if q.Guards && q.Inode == 0 {
		r.Guards = v.guards(q)
	}
	a, err := v.resolve(q)
	if a.Kind.Special() && q.Inode == 0 && !q.Special && !q.List {
		return &wire.QueryResult{Error: namespace.NotRegular, Guards: r.Guards}
	}
	if a.DataID() != a.ID && !q.Shares {
		return &wire.QueryResult{Error: namespace.StillShared, Guards: r.Guards}
	}
	if err == nil && q.List {
		var list []namespace.Entry
		list, err = v.names.List(a.ID, q.After, min(max(q.Count, 1), MaxList))
		for _, e := range list {
			r.Names = append(r.Names, e.Name)
			if q.NamesOnly {
				r.Inodes, r.Kinds = append(r.Inodes, e.ID), append(r.Kinds, e.Kind)
				continue
			}
			one, _ := v.names.Stat(e.ID) // every entry has an inode
			r.Attrs = append(r.Attrs, one)
		}
	}
	r.Attr = a
	if err == nil {
		err = v.addDetails(q, r)
	}
	r.Error, _ = splitError(err)
	return r
}

// addDetails adds to an answer the computed attributes, and whatever else the query asks for.
func (v *value) addDetails(q *wire.Query, r *wire.QueryResult) (err error) {
	contents := v.contentsAt(0)
	contents.Describe(&r.Attr)
	for i := range r.Attrs {
		contents.Describe(&r.Attrs[i])
	}
	if q.Data && r.Attr.Inline {
		r.Data = contents.Inline().Read(r.Attr.DataID())
	}
	if q.Room {
		r.Room = v.roomOf(r.Attr.ID)
	}
	// A client that has found no data in a range has to tell a hole from a loss.
	if q.Range != nil && q.Inode != 0 && r.Attr.Kind == namespace.File {
		r.WrittenTo = v.written().File(r.Attr.ID).WrittenEnd(*q.Range)
		r.Mapped = r.Attr.Mapped || v.written().Has(r.Attr.ID)
	}
	switch xattrs := namespace.XattrsOf(v.names); {
	case q.Xattr != "":
		r.Value, err = xattrs.Get(r.Attr.ID, q.Xattr)
	case q.Xattrs:
		r.Names = lists.Map(xattrs.All(r.Attr.ID), func(x namespace.Xattr) string { return x.Name })
	case q.Lock != nil:
		r.Conflict = namespace.LocksOf(v.names).Conflict(*q.Lock)
	}
	return err
}

// moved returns the entries that no longer lead to their inodes.
func (v *value) moved(via []namespace.Entry) (moved []namespace.Entry) {
	for _, e := range via {
		if !v.names.Has(e) {
			moved = append(moved, e)
		}
	}
	return moved
}
