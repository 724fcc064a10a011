package namespace

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// checkUsage walks a directory, and checks the usage and the paths of all complete directories in it.
func checkUsage(t *testing.T, tree *Tree, dir Inode, path string) (sum Usage) {
	t.Helper()
	for _, e := range tree.entriesAfter(dir, "", 1<<20) {
		a, _ := tree.Stat(e.ID)
		if sum = sum.plus(Usage{Bytes: a.Length, Files: 1}); a.Kind == Dir {
			sum = sum.plus(checkUsage(t, tree, e.ID, path+"/"+e.Name))
		}
	}
	if n, _ := tree.get(dir); !n.needsCount() && n.used != sum {
		t.Fatalf("%s/ has %+v, and is counted as %+v", path, sum, n.used)
	}
	if got, err := DirNamesOf(tree).Path(dir, "x"); err != nil || got != path+"/x" {
		t.Fatalf("the path of %s/x is %q, %v", path, got, err)
	}
	return sum
}

func collect(tree *Tree) {
	for GarbageOf(tree).Len() > 0 {
		for _, id := range GarbageOf(tree).All(0, 100) {
			if tree.DeleteInode(id) == IsDir {
				_, _ = tree.PurgeDir(0, id, 3)
			}
		}
	}
}

// changeAtRandom tries one operation on inodes and names that may not exist.
func changeAtRandom(r *rand.Rand, tree *Tree) {
	any := func() Inode { return Root + Inode(r.IntN(int(tree.totals.Last))) }
	dir := func() (id Inode) {
		for id = Root; r.IntN(4) > 0; {
			if a, err := tree.Lookup(id, fmt.Sprint(r.IntN(5))); err == nil && a.Kind == Dir {
				id = a.ID
			}
		}
		return id
	}
	name, trash := func() string { return fmt.Sprint(r.IntN(5)) }, TrashOf(tree)
	switch r.IntN(16) {
	case 0, 1, 2:
		_, _ = tree.Make(0, dir(), name(), Attr{Kind: Dir})
	case 3, 4:
		_, _ = tree.Make(0, dir(), name(), Attr{Layout: layout})
	case 5:
		_, _ = tree.LinkReplace(0, any(), dir(), name())
	case 6, 7:
		_ = tree.Rename(0, dir(), name(), dir(), name())
	case 8:
		_ = Exchange(tree, 0, dir(), name(), dir(), name())
	case 9:
		_ = tree.Remove(0, dir(), name(), r.IntN(4) == 0)
	case 10, 11:
		_, _ = tree.Extend(0, any(), r.Int64N(1000), 0)
	case 12:
		_ = QuotasOf(tree).Set(Quota{Dir: dir(), Limit: Usage{Bytes: r.Int64N(2) * 5000, Files: r.Int64N(2) * 30}}, 0)
	case 13:
		CountsOf(tree).Step(dir(), 1+r.IntN(5))
	case 14:
		for _, e := range first(1+r.IntN(8), trash.After(TrashID{})) {
			(&Restorer{Trash: trash, Work: r.IntN(3)}).Restore(e.ID, e.Path)
		}
	default:
		for _, e := range first(1, trash.After(TrashID{})) {
			trash.Retire(0, e.ID, r.IntN(2) == 0, FateKept)
			trash.Forget(e.ID)
		}
		if dir := trash.Uncounted(); dir != 0 && CountsOf(tree).Step(dir, 5) {
			trash.Counted(dir)
		}
		collect(tree)
	}
}

func TestUsageEqualsARecount(t *testing.T) {
	for seed := range uint64(20) {
		r, tree := rand.New(rand.NewPCG(seed, 1)), newTree(t)
		for range 50 { // before an upgrade
			changeAtRandom(r, tree)
		}
		for DirNamesOf(tree).Begin(); !DirNamesOf(tree).Complete(); changeAtRandom(r, tree) {
			DirNamesOf(tree).Step(2)
		}
		TrashOf(tree).SetRemover(&Remover{}, true)
		for i := range 1000 {
			if changeAtRandom(r, tree); i%10 == 0 {
				checkUsage(t, tree, Root, "")
			}
			if i%200 == 0 {
				saveOrReopen(t, r, tree)
				TrashOf(tree).SetRemover(&Remover{}, true)
			}
		}
		for !CountsOf(tree).Step(Root, 3) {
		}
		checkUsage(t, tree, Root, "")

		for _, e := range tree.entriesAfter(Root, "", 100) {
			_ = tree.Remove(0, Root, e.Name, true)
		}
		for _, e := range first(1<<20, TrashOf(tree).After(TrashID{})) {
			TrashOf(tree).Retire(0, e.ID, true, FateKept)
			TrashOf(tree).Forget(e.ID)
		}
		_ = QuotasOf(tree).Set(Quota{Dir: Root}, 0)
		collect(tree)
		for k := range tree.store.Scan(allTables) {
			if k[0] != totalsTable && string(k) != string(key(inodeTable, Root)) {
				t.Fatalf("seed %d: the record %q is left", seed, k)
			}
		}
		if all := TrashOf(tree).Totals(); all != (TrashTotals{Last: all.Last}) {
			t.Fatalf("seed %d: the empty trash has %+v", seed, all)
		}
	}
}

func TestCountingALargeDirectoryWhileItChanges(t *testing.T) {
	r, tree := rand.New(rand.NewPCG(1, 1)), newTree(t)
	DirNamesOf(tree).Begin()
	DirNamesOf(tree).Step(1)
	for i := range 10 * countPage {
		if made := id(tree.Make(0, Root, fmt.Sprint(i), Attr{Kind: Kind(i % 2), Layout: layout})); i%2 == 1 {
			id(tree.Make(0, made, "f", Attr{Layout: layout}))
		}
	}
	for steps := 0; !CountsOf(tree).Step(Root, 2); steps++ {
		if steps < 40 {
			_ = tree.Rename(0, Root, fmt.Sprint(r.IntN(10*countPage)), Root, fmt.Sprint("0-", steps))
		}
	}
	if sum := checkUsage(t, tree, Root, ""); sum.Files != 15*countPage {
		t.Errorf("%+v", sum)
	}
}

func TestRoomOfAFile(t *testing.T) {
	tree := newTree(t)
	DirNamesOf(tree).Begin()
	quotas, dir := QuotasOf(tree), id(tree.Make(0, Root, "d", Attr{Kind: Dir}))
	f := id(tree.Make(0, dir, "f", Attr{Layout: layout}))
	_ = quotas.Set(Quota{Dir: dir, Limit: Usage{Bytes: 100}}, 0)
	CountsOf(tree).Step(dir, 10)
	id(tree.Extend(0, f, 10, 0))
	has := func(what string, want int64) {
		if got := quotas.RoomOf(f); got != want {
			t.Errorf("%s: room for %d bytes, want %d", what, got, want)
		}
	}
	has("one name", 90)
	id(tree.Link(0, f, dir, "g"))
	has("two names", 40)
	if err := (Contents{Tree: tree}).Truncate(f, 51, 0, 0); err != OverQuota {
		t.Errorf("truncating beyond that: %v", err)
	}
	id(tree.Open(1, f))
	_, _ = tree.Remove(0, dir, "f", false), tree.Remove(0, dir, "g", false)
	has("open without a name", 90)
}
