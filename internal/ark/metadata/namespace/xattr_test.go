package namespace

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestXattrs(t *testing.T) {
	tree := newTree(t)
	f, x := makeFile(tree, "f"), XattrsOf(tree)
	for _, one := range []Xattr{{f, "b", "old"}, {f, "a", ""}, {Root, "c", "root"}, {f, "b", "new"}} {
		is(t, x.Set(7, one), nil)
	}
	if all, a := x.All(f), stat(t, tree, f); !slices.Equal(all, []Xattr{{f, "a", ""}, {f, "b", "new"}}) || a.Xattrs != 2 || a.Changed != 7 || a.Modified == 7 {
		t.Errorf("%+v of %+v", all, a)
	}
	view := XattrsOf(viewOf(t, tree))
	is(t, x.Remove(8, f, "b"), nil)
	is(t, x.Remove(9, f, "b"), NoAttribute)
	if _, err := x.Get(f, "b"); err != NoAttribute || stat(t, tree, f).Xattrs != 1 || stat(t, tree, f).Changed != 8 {
		t.Errorf("after the removal: %v, %+v", err, stat(t, tree, f))
	}
	if v, err := view.Get(f, "b"); v != "new" || err != nil {
		t.Errorf("an earlier view has %q, %v", v, err)
	}
}

func TestXattrLimits(t *testing.T) {
	tree := newTree(t)
	x, large := XattrsOf(tree), strings.Repeat("v", MaxXattrValue)
	is(t, x.Set(1, Xattr{Root, "", ""}), Invalid)
	is(t, x.Set(1, Xattr{Root, "a\x00", ""}), Invalid)
	is(t, x.Set(1, Xattr{Root, large[:MaxXattrName+1], ""}), TooLong)
	is(t, x.Set(1, Xattr{Root, "a", large + "v"}), TooLarge)
	is(t, x.Set(1, Xattr{Root, large[:MaxXattrName], large}), nil)

	full := makeFile(tree, "full")
	for _, name := range []string{"a", "b", "c", "d", "d"} { // a replaced value does not count
		is(t, x.Set(1, Xattr{full, name, large[1:]}), nil)
	}
	is(t, x.Set(1, Xattr{full, "e", ""}), TooMany)
	is(t, x.Set(1, Xattr{full, "d", large}), TooMany)

	many := makeFile(tree, "many")
	for i := range MaxXattrs - 1 {
		tree.store.Set(nameKey(xattrTable, many, fmt.Sprint(i)), nil)
	}
	is(t, x.Set(1, Xattr{many, "last", ""}), nil)
	is(t, x.Set(1, Xattr{many, "last", "again"}), nil)
	is(t, x.Set(1, Xattr{many, "more", ""}), TooMany)
	if n := stat(t, tree, many).Xattrs; n != MaxXattrs {
		t.Errorf("%d attributes", n)
	}
}
