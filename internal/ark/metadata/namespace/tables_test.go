package namespace

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/database/databasetest"
)

// newTree returns an empty tree in a database of its own.
func newTree(t testing.TB) *Tree { return released(t, Open(databasetest.Open(t))) }

// released releases a tree when the test ends.
func released(t testing.TB, tree *Tree) *Tree {
	t.Cleanup(tree.Release)
	return tree
}

func viewOf(t *testing.T, tree *Tree) *Tree { return released(t, tree.View()) }

// save saves a tree in place.
func save(t testing.TB, tree *Tree) {
	t.Helper()
	saved, err := tree.Saved(tree.store.DB().NewBatch())
	tree.Release()
	if *tree = *saved; err != nil {
		t.Fatal(err)
	}
}

// saveOrReopen saves a tree, and may then replace it by what its database holds.
func saveOrReopen(t *testing.T, r *rand.Rand, tree *Tree) {
	t.Helper()
	if save(t, tree); r.IntN(2) == 0 {
		tree.Release()
		*tree = *Open(tree.store.DB())
	}
}

// rebuilt returns a copy of a tree that is made of its ranges and parts.
func rebuilt(t *testing.T, tree *Tree) *Tree {
	b := NewBuilder(databasetest.Open(t))
	for id, r := range WrittenOf(tree).All {
		b.AddRange(id, r)
	}
	for p := range tree.Parts {
		b.AddPart(p)
	}
	return released(t, b.Tree())
}

// firstFile is the first of the three files of newWritten.
const firstFile = Root + 1

func newWritten(t *testing.T) Written {
	tree := newTree(t)
	for i := range 3 {
		makeFile(tree, fmt.Sprint(i))
	}
	return WrittenOf(tree)
}

func garbage(tree *Tree, limit int) (all []Removed) {
	for _, id := range GarbageOf(tree).All(0, limit) {
		n, _ := tree.get(id)
		all = append(all, Removed{id, n.removedAt, n.markedForGC})
	}
	return all
}

func allEntries(tree *Tree) []Entry { return slices.Collect(tree.entries(rest([]byte{entryTable}))) }

func allInodes(tree *Tree) (all []inode) {
	for n := range tree.inodes(0) {
		all = append(all, *n)
	}
	return all
}

// recount compares the totals, the indexes and the counts in inodes with the records.
func recount(t *testing.T, tree *Tree) {
	t.Helper()
	type counts struct{ entries, subdirs, ranges, xattrs uint64 }
	want, byInode, indexes := totals{Last: tree.totals.Last}, map[Inode]counts{}, map[byte][]Inode{}
	for k, value := range tree.store.Scan(allTables) {
		if k[0] == totalsTable {
			continue
		}
		c := byInode[inodeIn(k)]
		switch k[0] {
		case entryTable:
			if c.entries, want.Names = c.entries+1, want.Names+1; Kind(value[0]) == Dir {
				c.subdirs++
			}
		case rangeTable:
			c.ranges, want.Ranges = c.ranges+1, want.Ranges+1
		case xattrTable:
			c.xattrs++
		case garbageTable, garbageDirsTable, unsettledTable:
			indexes[k[0]] = append(indexes[k[0]], inodeIn(k))
			continue
		default:
			continue
		}
		byInode[inodeIn(k)] = c
	}
	wantIndexes := map[byte][]Inode{}
	for n := range tree.inodes(0) {
		if got := (counts{n.entries, n.subdirs, n.ranges, uint64(n.Xattrs)}); got != byInode[n.ID] {
			t.Fatalf("inode %d counts %+v, and has %+v", n.ID, got, byInode[n.ID])
		}
		delete(byInode, n.ID)
		if want.Inodes++; n.writtenTo > 0 {
			want.Ranges++
		}
		unused := n.ID != Root && n.Nlink == 0 && n.Open == 0
		for table, member := range map[byte]bool{garbageTable: unused, garbageDirsTable: unused && n.Kind == Dir, unsettledTable: n.Unsettled()} {
			if member {
				wantIndexes[table] = append(wantIndexes[table], n.ID)
			}
		}
	}
	want.Garbage, want.GarbageDirs, want.Unsettled = len(wantIndexes[garbageTable]), len(wantIndexes[garbageDirsTable]), len(wantIndexes[unsettledTable])
	if tree.totals != want || !reflect.DeepEqual(indexes, wantIndexes) || len(byInode) > 0 || tree.Err() != nil {
		t.Fatalf("totals %+v, want %+v\nindexes %v, want %v\nrecords without an inode: %v; %v", tree.totals, want, indexes, wantIndexes, byInode, tree.Err())
	}
}

// changeAnything tries an operation on any of the tables. Many fail.
func changeAnything(r *rand.Rand, t *Tree) {
	inode := func() Inode { return max(Root, t.totals.Last-Inode(r.IntN(8))%t.totals.Last) }
	dir := func() Inode { return []Inode{Root, inode()}[r.IntN(2)] }
	text := func() string { return strings.Repeat("x", 1+r.IntN(4)) }
	c, s, at := Contents{Tree: t, Now: 1}, Session(r.IntN(3)), r.Int64N(9)
	a, missing := t.Stat(inode())
	switch op := r.IntN(22); {
	case op == 0:
		_, _ = t.Make(1, dir(), text(), Attr{Kind: Link, Target: text()})
	case op <= 3 || missing != nil:
		_, _ = t.Make(1, dir(), text(), Attr{Kind: Kind(r.IntN(2)), Layout: layout})
	case op == 4:
		_ = t.Rename(1, dir(), text(), dir(), text())
	case op == 5:
		_ = Exchange(t, 1, dir(), text(), dir(), text())
	case op == 6:
		_, _ = t.Link(1, a.ID, dir(), text())
	case op == 7:
		_, _ = t.LinkReplace(1, a.ID, dir(), text())
	case op == 8:
		_ = XattrsOf(t).Set(1, Xattr{ID: a.ID, Name: "user." + text(), Value: text()[1:]})
	case op == 9:
		_ = XattrsOf(t).Remove(1, a.ID, "user."+text())
	case op <= 11:
		_ = t.Remove(1, dir(), text(), true)
	case op == 12:
		for _, id := range GarbageOf(t).All(0, 2) {
			_, _ = t.PurgeDir(1, id, 1)
			_ = t.DeleteInode(id)
		}
	case op <= 14:
		_ = c.Report(a.ID, a.Truncations, at+2, []Range{{Start: at, End: at + 2}})
	case op == 15:
		_ = c.Truncate(a.ID, at, 0, 0)
	case op == 16:
		_ = c.FinishTruncate(a.ID, a.Truncations)
	case op == 17:
		_, _ = PinsOf(t).Open(s, a.ID)
	case op == 18:
		PinsOf(t).Pin(s, a.ID)
	case op == 19:
		PinsOf(t).CloseSession(s, 2)
		endSession(c, s)
	case op == 20:
		PinsOf(t).MarkForGC(a.ID)
	default:
		_, _ = LocksOf(t).Set(Lock{ID: a.ID, Session: s, Start: at, End: at + 2, Mode: LockMode(r.IntN(3))})
	}
}

func dump(t *testing.T, tree *Tree) []byte {
	t.Helper()
	var b bytes.Buffer
	is(t, tree.Dump(&codec.Writer{W: &b}), nil)
	return b.Bytes()
}

// TestSavesChangeNothing: servers save and restart at different times, and must have the same records nevertheless.
func TestSavesChangeNothing(t *testing.T) {
	for seed := range uint64(5) {
		r, unsaved, saved := rand.New(rand.NewPCG(seed, 3)), newTree(t), newTree(t)
		for step := range 1000 {
			op := r.Uint64()
			for _, tree := range []*Tree{unsaved, saved} {
				if changeAnything(rand.New(rand.NewPCG(op, 0)), tree); step%400 == 399 {
					RecoveryOf(tree).CloseAll(2, 1)
				}
			}
			if r.IntN(10) > 0 {
				continue
			}
			saveOrReopen(t, r, saved)
			recount(t, saved)
			copies := map[string]*Tree{"saved tree": saved, "view": viewOf(t, unsaved)}
			if r.IntN(10) == 0 {
				copies["rebuilt tree"] = rebuilt(t, saved)
			}
			for name, tree := range copies {
				if !bytes.Equal(dump(t, tree), dump(t, unsaved)) || !reflect.DeepEqual(parts(tree), parts(unsaved)) {
					t.Fatalf("seed %d, step %d: the %s differs", seed, step, name)
				}
			}
		}
	}
}
