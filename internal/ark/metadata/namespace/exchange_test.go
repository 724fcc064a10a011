package namespace

import (
	"math/rand/v2"
	"reflect"
	"testing"
)

func TestExchange(t *testing.T) {
	tree := newTree(t)
	f, d := makeFile(tree, "f"), makeDir(tree, Root, "d")
	sub := makeDir(tree, d, "sub")
	id(tree.Link(1, f, d, "link"))
	before := parts(tree)
	is(t, Exchange(tree, 2, Root, "f", Root, "none"), NotFound)
	is(t, Exchange(tree, 2, Root, "none", Root, "f"), NotFound)
	is(t, Exchange(tree, 2, Root, "d", d, "sub"), Invalid)
	is(t, Exchange(tree, 2, d, "link", Root, "d"), Invalid)
	is(t, Exchange(tree, 2, Root, "f", d, "link"), nil) // two names of one file
	if !reflect.DeepEqual(parts(tree), before) {
		t.Fatal("the tree has changed")
	}
	is(t, Exchange(tree, 3, Root, "f", d, "sub"), nil)
	if id(tree.Lookup(Root, "f")) != sub || id(tree.Lookup(d, "sub")) != f || len(garbage(tree, 9)) > 0 {
		t.Errorf("entries %+v; removed %+v", allEntries(tree), garbage(tree, 9))
	}
	if a, b := stat(t, tree, sub), stat(t, tree, f); a.Parent != Root || a.Nlink != 1 || b.Nlink != 2 || stat(t, tree, d).Modified != 3 {
		t.Errorf("%+v and %+v", a, b)
	}

	inner := makeDir(tree, d, "inner")
	makeDir(tree, inner, "x")
	is(t, tree.Remove(4, Root, "d", true), nil)
	is(t, Exchange(tree, 5, Root, "f", inner, "x"), NotFound) // f would go with the rest
}

// TestSubdirs compares the count with the entries, through all that moves directories.
func TestSubdirs(t *testing.T) {
	for seed := range uint64(4) {
		r, tree := rand.New(rand.NewPCG(seed, 0)), newTree(t)
		for step := range 300 {
			all := allInodes(tree)
			dir, to := all[r.IntN(len(all))].ID, all[r.IntN(len(all))].ID
			name, toName := string(rune('a'+r.IntN(2))), string(rune('a'+r.IntN(2)))
			switch r.IntN(12) { // many of these fail
			case 0, 1:
				_ = tree.Rename(1, dir, name, to, toName)
			case 2, 3:
				_ = Exchange(tree, 1, dir, name, to, toName)
			case 4:
				_ = tree.Remove(1, dir, name, true)
			case 5:
				for _, gone := range garbage(tree, 9) {
					_, _ = tree.PurgeDir(1, gone.ID, 1)
					_ = tree.DeleteInode(gone.ID)
				}
			case 6:
				tree = rebuilt(t, tree)
			case 8:
				saveOrReopen(t, r, tree)
			case 7:
				_, _ = tree.Make(1, dir, name, Attr{Layout: layout})
			default:
				_, _ = tree.Make(1, dir, name, Attr{Kind: Dir})
			}
			want := map[Inode]uint32{}
			for _, e := range allEntries(tree) {
				if stat(t, tree, e.ID).Kind == Dir {
					want[e.Dir]++
				}
			}
			for _, n := range allInodes(tree) {
				a := n.Attr
				if (Contents{Tree: tree}).Describe(&a); a.Subdirs != want[a.ID] || n.subdirs != uint64(want[a.ID]) {
					t.Fatalf("seed %d, step %d: inode %d has %d subdirectories of %v", seed, step, a.ID, a.Subdirs, want)
				}
			}
		}
	}
}
