package state

import (
	"slices"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func TestListNamesOnly(t *testing.T) {
	h := newBuffered(t)
	c := h.caller(levelBatched)
	names := []string{"a", "b", "c", "d", "e"}
	nodes := []wire.Node{{}, {}, {Kind: namespace.Dir}, {Kind: namespace.Link, Target: "a"}, {Kind: namespace.FIFO}}
	var ids []namespace.Inode
	for i, name := range names {
		ids = append(ids, c.expect(0, wire.Command{Op: wire.OpCreateAt, Dir: namespace.Root, Name: name, Node: &nodes[i]}).ID)
	}
	for _, namesOnly := range []bool{true, false} {
		var r wire.QueryResult
		q := &wire.Query{Path: "/", List: true, After: "a", Count: 10, POSIX: true, NamesOnly: namesOnly}
		if err := codec.Decode(codec.Append(nil, h.runQuery(q)), &r); err != nil || !slices.Equal(r.Names, names[1:]) {
			t.Fatalf("NamesOnly %t: %q, %v", namesOnly, r.Names, err)
		}
		if (r.Attrs == nil) != namesOnly || (r.Inodes != nil) != namesOnly || (r.Kinds != nil) != namesOnly {
			t.Errorf("NamesOnly %t: %+v", namesOnly, r)
		}
		for _, a := range r.Attrs {
			r.Inodes, r.Kinds = append(r.Inodes, a.ID), append(r.Kinds, a.Kind)
		}
		for i, name := range r.Names {
			if id, kind := r.Inodes[i], r.Kinds[i]; id != ids[i+1] || kind != nodes[i+1].Kind {
				t.Errorf("NamesOnly %t: %s has inode %d of kind %d", namesOnly, name, id, kind)
			}
		}
	}
}
