package fusefs

import (
	"testing"

	"gopherwood/internal/ark/metadata/namespace"
)

func newNodes() *nodes {
	ns := &nodes{}
	ns.init()
	return ns
}

func TestDirectoryHasANodeForEachParent(t *testing.T) {
	const first, second, third = 2, 3, 4
	ns, dir := newNodes(), &namespace.Attr{ID: 9, Kind: namespace.Dir}
	original, alias := ns.add(first, dir), ns.add(second, dir)
	if original != 9 || alias < firstAlias || ns.inode(original) != dir.ID || ns.inode(alias) != dir.ID {
		t.Fatalf("nodes %d and %d, of inodes %d and %d", original, alias, ns.inode(original), ns.inode(alias))
	}
	if ns.add(first, dir) != original || ns.add(second, dir) != alias {
		t.Error("a second lookup finds another node")
	}
	ns.move(dir.ID, second, third)
	if got := ns.add(third, dir); got != alias {
		t.Errorf("after a rename by this mount: node %d, want %d", got, alias)
	}
	later := ns.add(second, dir)
	if later == alias || later == original {
		t.Errorf("node %d has two parents", later)
	}
	ns.forget(original, 2)
	ns.forget(alias, 3)
	ns.forget(later, 1)
	if len(ns.all)+len(ns.dirs)+len(ns.byPlace) != 0 {
		t.Errorf("all nodes are forgotten, and there are %v, %v and %v", ns.all, ns.dirs, ns.byPlace)
	}
}

// The kernel may forget a node after another one has been moved to its place.
func TestForgettingAReplacedNodeKeepsItsSuccessor(t *testing.T) {
	const first, second = 2, 3
	ns, dir := newNodes(), &namespace.Attr{ID: 9, Kind: namespace.Dir}
	original, alias := ns.add(first, dir), ns.add(second, dir)
	ns.move(dir.ID, second, first)
	ns.forget(original, 1)
	if got := ns.add(first, dir); got != alias {
		t.Errorf("node %d, want %d", got, alias)
	}
}

func TestPagesOfANode(t *testing.T) {
	const file = 9
	ns := newNodes()
	hasPages := func(when string, want uint64) {
		t.Helper()
		if got := ns.pages(file); got != want {
			t.Errorf("%s: the pages are valid for %d, want %d", when, got, want)
		}
	}
	ns.add(2, &namespace.Attr{ID: file, Edits: 5})
	if ns.add(3, &namespace.Attr{ID: file, Edits: 6}) != file {
		t.Error("a hard link has a node of its own")
	}
	hasPages("after a second lookup", 5)
	ns.advancePages(file, 5, 7)
	ns.advancePages(file, 5, 6)
	hasPages("after an overtaken invalidation", 7)
	ns.forget(file, 1)
	hasPages("with one lookup left", 7)
	ns.noteGeneration(1)
	hasPages("in a new generation", unknownPages)
	ns.advancePages(file, unknownPages, 8)
	ns.noteGeneration(1)
	hasPages("in the same generation", 8)
	ns.forget(file, 1)
	ns.advancePages(file, 0, 9)
	hasPages("when it is forgotten", unknownPages)
}
