package treetest

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// WithCounters is the snapshot of a tree whose znodes have the given sequence counters, by path.
func WithCounters(t testing.TB, counters map[string]int32) []byte {
	t.Helper()
	state := tree.New(tree.Options{})
	im := state.Import(1)
	for _, path := range slices.Sorted(maps.Keys(counters)) {
		if err := im.Node(&tree.Foreign{Path: path, ACL: zk.OpenACL(), Stat: zk.Stat{Cversion: counters[path]}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := im.Finish(); err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if _, err := state.View().WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}
