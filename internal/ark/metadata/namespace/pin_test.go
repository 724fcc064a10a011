package namespace

import "testing"

func TestPinKeepsRemovedFile(t *testing.T) {
	tree := newTree(t)
	f, pins := makeFile(tree, "f"), PinsOf(tree)
	if pins.MarkForGC(f) {
		t.Fatal("a file with a name is condemned")
	}
	is(t, tree.Remove(2, Root, "f", false), nil)
	for _, s := range []Session{1, 1, 2} { // late, and once too often
		pins.Pin(s, f)
	}
	pins.Unpin(3, f)
	if a := stat(t, tree, f); a.Open != 2 || a.Writers() != 0 {
		t.Errorf("%+v", a)
	}
	for _, s := range []Session{1, 2} {
		if pins.MarkForGC(f) || len(garbage(tree, 9)) > 0 || tree.DeleteInode(f) == nil {
			t.Fatalf("the file is collected while session %d pins it", s)
		}
		pins.Unpin(s, f)
	}
	for range 2 { // the next leader does it again
		if !pins.MarkForGC(f) {
			t.Fatal("an unpinned file is not condemned")
		}
	}

	tree = rebuilt(t, tree)
	pins = PinsOf(tree)
	pins.Pin(1, f)
	_, err := pins.Open(1, f)
	is(t, err, Stale)
	is(t, tree.DeleteInode(f), nil)
	_, err = pins.Stat(f)
	is(t, err, Stale)
}

func TestPinsEndInBatches(t *testing.T) {
	tree := newTree(t)
	pins := PinsOf(tree)
	pins.Pin(1, Root) // only files are pinned
	for _, name := range []string{"a", "b", "c"} {
		f := makeFile(tree, name)
		pins.Pin(1, f)
		pins.Pin(2, f)
	}
	if first, second := pins.CloseSession(1, 2), pins.CloseSession(1, 1); !first || second || tree.pins.Len() != 3 {
		t.Errorf("more: %v, %v; %+v are left", first, second, tree.pins.Items())
	}
}

func TestRemovedDirectoryIsStale(t *testing.T) {
	tree := newTree(t)
	d := makeDir(tree, Root, "d")
	is(t, tree.Remove(2, Root, "d", false), nil)
	_, err := PinsOf(tree).Stat(d)
	is(t, err, Stale)
	_, err = PinsOf(tree).Stat(Root)
	is(t, err, nil)
}

func TestForgetLeavesNothing(t *testing.T) {
	c, f := newContents(t)
	is(t, c.Truncate(f, 0, 9, 0), nil)
	is(t, XattrsOf(c.Tree).Set(1, Xattr{f, "a", "b"}), nil)
	_, err := LocksOf(c.Tree).Set(Lock{ID: f, Flock: true, End: 1, Mode: Shared})
	is(t, err, nil)
	is(t, c.Tree.Remove(2, Root, "f", false), nil)
	is(t, c.Tree.DeleteInode(f), nil)
	recount(t, c.Tree)
	if left := parts(c.Tree); len(left) != len(parts(newTree(t))) || c.Tree.totals.Unsettled > 0 {
		t.Errorf("%+v are left, and %d unsettled files", left, c.Tree.totals.Unsettled)
	}
}
