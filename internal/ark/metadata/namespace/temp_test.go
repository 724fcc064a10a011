package namespace

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// TestCreateTemp: an unnamed file is visible only to its session, and replaces an existing file when it is linked.
func TestCreateTemp(t *testing.T) {
	tree := newTree(t)
	if _, err := tree.CreateTemp(1, 1, Attr{Kind: Dir}); err != Invalid {
		t.Errorf("a directory without a name: %v", err)
	}
	a, b := id(tree.CreateTemp(1, 1, Attr{Layout: layout})), id(tree.CreateTemp(1, 1, Attr{Layout: layout}))
	if r := garbage(tree, 10); len(r) != 0 {
		t.Errorf("%v are given up", r)
	}
	dir := id(tree.Make(2, Root, "dir", Attr{Kind: Dir}))
	old := id(tree.Make(2, dir, "f", Attr{Layout: layout}))
	for _, tt := range []struct {
		id, dir Inode
		name    string
		want    error
	}{
		{99, dir, "f", NotFound}, {dir, dir, "f", IsDir}, {a, Root, "dir", IsDir}, {a, old, "f", NotDir}, {a, dir, "..", Invalid}, {a, dir, "f", nil}, {a, dir, "f", nil},
	} {
		before := viewOf(t, tree)
		if _, err := tree.LinkReplace(3, tt.id, tt.dir, tt.name); err != tt.want {
			t.Errorf("place %d at %s in %d: %v, want %v", tt.id, tt.name, tt.dir, err, tt.want)
		}
		if tt.want != nil && !reflect.DeepEqual(parts(before), parts(tree)) {
			t.Errorf("place %d at %s in %d: refused, and something has changed", tt.id, tt.name, tt.dir)
		}
	}
	if got, err := tree.Lookup(dir, "f"); err != nil || got.ID != a || got.Nlink != 1 {
		t.Errorf("%+v, %v", got, err)
	}
	if r := garbage(tree, 10); !slices.Equal(r, []Removed{{ID: old, At: 3}}) {
		t.Errorf("%v are given up, want what had the name", r)
	}
	Contents{Tree: tree}.CloseSession(1, 10)
	if r := garbage(tree, 10); !slices.Equal(r, []Removed{{ID: b, At: 1}, {ID: old, At: 3}}) {
		t.Errorf("%v are given up with the session", r)
	}
	if _, err := tree.LinkReplace(4, b, dir, "late"); err != NotFound {
		t.Errorf("a file that goes gets a name: %v", err)
	}
}

func parts(t *Tree) (all []Part) {
	for p := range t.Parts {
		if p.Inode != nil {
			p.Inode = new(*p.Inode)
		}
		all = append(all, p)
	}
	return all
}

// TestParts: a tree rebuilt from its snapshot records is equal, and behaves the same.
func TestParts(t *testing.T) {
	for seed := range uint64(10) {
		r := rand.New(rand.NewPCG(seed, 1))
		tree := newTree(t)
		for step := range int64(300) {
			randomOp(r.Uint64(), step, tree)
		}
		all := parts(tree)
		again := rebuilt(t, tree)
		for step := range int64(100) {
			if got, want := parts(again), parts(tree); !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d: after %d steps there are\n%+v\nwant\n%+v", seed, step, got, want)
			}
			n := r.Uint64()
			randomOp(n, 300+step, tree)
			randomOp(n, 300+step, again)
		}
		total := len(parts(tree))
		for n := range all { // the consumer may stop early
			got := 0
			tree.Parts(func(Part) bool { got++; return got <= n })
			if got != min(n+1, total) {
				t.Fatalf("seed %d: it went on after %d parts", seed, n)
			}
		}
	}
}

// randomOp applies a random operation to a tree, and ignores errors.
func randomOp(seed uint64, now int64, t *Tree) {
	r := rand.New(rand.NewPCG(seed, 2))
	any := func() Inode { return 1 + Inode(r.Uint64N(uint64(t.totals.Last))) }
	name := fmt.Sprint(r.IntN(5))
	switch s := Session(r.IntN(4)); r.IntN(9) {
	case 0:
		_, _ = t.Make(now, any(), name, Attr{Kind: Kind(r.IntN(3)), Target: name, Layout: layout})
	case 1:
		_, _ = t.Make(now, Root, name, Attr{Kind: Dir})
	case 2:
		_, _ = t.CreateTemp(now, s, Attr{Layout: layout})
	case 3, 4:
		_, _ = t.LinkReplace(now, any(), any(), name)
	case 5:
		_ = t.Remove(now, any(), name, r.IntN(2) == 0)
	case 6:
		_, _ = t.Open(s, any())
	case 7:
		_ = t.Close(s, any())
	case 8:
		_, _ = t.Extend(now, any(), r.Int64N(1000), 0)
	}
}
