package namespace

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// After any change, the cache has what the records say.
func TestAncestryFollowsTheRecords(t *testing.T) {
	for seed := range uint64(5) {
		r, tree := rand.New(rand.NewPCG(seed, 0)), newTree(t)
		for step := range 1500 {
			if step > 50 { // earlier directories get their names one at a time
				DirNamesOf(tree).Begin()
				DirNamesOf(tree).Step(1)
			}
			if DirNamesOf(tree).Complete() {
				TrashOf(tree).SetRemover(&Remover{}, true)
			}
			changeAtRandom(r, tree)
			some := Root + Inode(r.IntN(int(tree.totals.Last)))
			_, err := tree.Stat(some)
			if err == nil && r.IntN(4) == 0 && XattrsOf(tree).Remove(0, some, "user.a") != nil {
				is(t, XattrsOf(tree).Set(0, Xattr{some, "user.a", ""}), nil)
			}
			tree.ancestor(some)
			for dir, a := range tree.ancestry.byID {
				n, found := tree.get(dir)
				rooted := dir == Root || a.up != nil && a.up.rooted
				want := ancestor{dir, n.Parent, n.name, tree.ancestry.byID[n.Parent], rooted, n.Xattrs > 0}
				if found && *a != want || (a.up == nil) != (n.Parent == 0) {
					t.Fatalf("seed %d, step %d: %+v, want %+v", seed, step, *a, want)
				}
			}
			for name, a := range tree.ancestry.byName {
				got, err := tree.Lookup(name.Dir, name.Name)
				if err != nil || got.ID != a.ID || tree.ancestry.byID[a.ID] != a {
					t.Fatalf("seed %d, step %d: %+v leads to %+v: %v", seed, step, name, *a, err)
				}
			}
		}
	}
}

// Each directory that is read costs allocations, so they show a walk to or from the root.
func TestWorkDoesNotGrowWithDepth(t *testing.T) {
	allocations := func(depth int) float64 {
		tree, dir := newTree(t), Root
		DirNamesOf(tree).Begin()
		DirNamesOf(tree).Step(1)
		TrashOf(tree).SetRemover(&Remover{}, true)
		for range depth {
			dir = id(tree.Make(0, dir, "deep", Attr{Kind: Dir}))
		}
		p := strings.Repeat("/deep", depth) + "/leaf"
		return testing.AllocsPerRun(20, func() {
			id(tree.Make(0, dir, "leaf", Attr{Kind: Dir}))
			LeasesOf(tree).RecallSubtrees(0, dir, 0)
			is(t, tree.Remove(0, dir, "leaf", false), nil)
			restorer := Restorer{Trash: TrashOf(tree)}
			if got := restorer.Restore(TrashID{Seq: tree.totals.Trash.Last}, p); got != RestoredWhole {
				t.Fatalf("the outcome is %d", got)
			}
			id(tree.Resolve(Root, p))
			is(t, tree.Remove(0, dir, "leaf", false), nil)
		})
	}
	if shallow, deep := allocations(20), allocations(1000); deep > 1.5*shallow {
		t.Errorf("%.0f allocations at depth 20, and %.0f at depth 1,000", shallow, deep)
	}
}
