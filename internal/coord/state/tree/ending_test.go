package tree_test

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// allocatedBy applies a command, and returns the bytes that it has allocated.
func (w *writer) allocatedBy(c *tree.Command) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	w.Apply(benchEnv, c, &w.r)
	runtime.ReadMemStats(&after)
	if w.r.Code != zk.OK {
		w.tb.Fatal(w.r.Code)
	}
	return int64(after.TotalAlloc - before.TotalAlloc)
}

// withChildren returns a tree with a parent, and that many children of it.
func withChildren(t *testing.T, parent string, children int, mode zk.CreateMode) *writer {
	w := newWriter(t, tree.New(tree.Options{}))
	w.create(parent)
	for i := range children {
		w.do(tree.Op{Code: zk.OpCreate, Path: fmt.Sprint(parent, "/", i), Mode: mode, ACL: openACL})
	}
	return w
}

// firstChunks is what the paths of a result allocate while they grow to the size of a chunk.
const firstChunks = 4 << 20

func TestFootprintCoversTheEndOfASession(t *testing.T) {
	for nameBytes, children := range map[int]int{1: 100_000, 30_000: 500} {
		parent := "/" + strings.Repeat("p", nameBytes)
		w := withChildren(t, parent, children, zk.ModeEphemeral)
		with, restored, v := tree.Footprint(w.Tree), tree.New(tree.Options{}), w.View()
		if err := restored.Restore(bytes.NewReader(snapshot(t, v))); err != nil || tree.Footprint(restored) != with {
			t.Errorf("%d bytes became %d in a snapshot: %v", with, tree.Footprint(restored), err)
		}
		v.Close()
		counted := with - tree.Footprint(withChildren(t, parent, children, zk.ModePersistent).Tree)
		if got := w.allocatedBy(&tree.Command{Kind: tree.KindCloseSession, Session: 1}); got > counted*9/8+firstChunks {
			t.Errorf("the end of %d znodes took %d bytes, but %d were counted for it", children, got, counted)
		}
		if got, want := tree.Footprint(w.Tree), tree.Footprint(withChildren(t, parent, 0, 0).Tree); got != want {
			t.Errorf("%d bytes are left, want %d", got, want)
		}
	}
}

func TestRecursiveRemovalHoldsEachPathOnce(t *testing.T) {
	const nameBytes, children = 30_000, 500
	parent := "/" + strings.Repeat("p", nameBytes)
	w := withChildren(t, parent, children, zk.ModePersistent)
	w.allocatedBy(&tree.Command{Kind: tree.KindLevel, Level: tree.LevelKeeper})
	got := w.allocatedBy(&tree.Command{Kind: tree.KindWrite, Session: 1, Ops: []tree.Op{prune(parent, children+1)}})
	if paths := int64(nameBytes * children); got > paths*9/8+firstChunks {
		t.Errorf("it took %d bytes for %d bytes of paths", got, paths)
	}
}
