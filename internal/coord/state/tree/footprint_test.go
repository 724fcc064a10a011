package tree_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// TestFootprint: it depends only on the znodes, not on Views, failed multis or the order of the writes.
func TestFootprint(t *testing.T) {
	sizes := []int{0, 1, 7, 250, 300, 5000, 32<<10 - 2, 32 << 10, 50_000}
	for seed := range uint64(10) {
		rng := rand.New(rand.NewPCG(seed, 0))
		w := newWriter(t, tree.New(tree.Options{}))
		empty, nodes := tree.Footprint(w.Tree), map[string][]byte{}
		var views []*tree.View
		for step := range 200 {
			path, data := fmt.Sprint("/", rng.IntN(12)), make([]byte, sizes[rng.IntN(len(sizes))])
			op := tree.Op{Code: zk.OpCreate, Path: path, Data: data, ACL: openACL}
			if _, exists := nodes[path]; exists {
				op = []tree.Op{{Code: zk.OpSetData, Path: path, Data: data, Version: -1}, {Code: zk.OpDelete, Path: path, Version: -1}}[rng.IntN(2)]
			}
			before := tree.Footprint(w.Tree)
			switch n := rng.IntN(10); {
			case n == 0:
				views = append(views, w.View())
			case n == 1 && len(views) > 0:
				i := rng.IntN(len(views))
				views[i].Close()
				views = slices.Delete(views, i, i+1)
			case n == 2:
				ops := []tree.Op{op, {Code: zk.OpCreate, Path: "/new", Data: data, ACL: openACL}, {Code: zk.OpCheck, Path: "/missing", Version: -1}}
				w.Apply(benchEnv, &tree.Command{Kind: tree.KindMulti, Session: 1, Ops: ops}, &w.r)
			default:
				w.do(op)
				if nodes[path] = data; op.Code == zk.OpDelete {
					delete(nodes, path)
				}
				before = -1
			}
			got := tree.Footprint(w.Tree)
			if before >= 0 && got != before {
				t.Fatalf("seed %d, step %d: %d became %d without a write", seed, step, before, got)
			}
			if step%20 != 19 {
				continue
			}
			fresh, restored, least := newWriter(t, tree.New(tree.Options{})), tree.New(tree.Options{}), empty
			for _, path := range slices.Sorted(maps.Keys(nodes)) {
				fresh.do(tree.Op{Code: zk.OpCreate, Path: path, Data: nodes[path], ACL: openACL})
				least += int64(len(path) + len(nodes[path]))
			}
			v := w.View()
			if err := restored.Restore(bytes.NewReader(snapshot(t, v))); err != nil {
				t.Fatal(err)
			}
			v.Close()
			if a, b := tree.Footprint(fresh.Tree), tree.Footprint(restored); got != a || got != b || got < least {
				t.Fatalf("seed %d, step %d: %d; created anew %d, restored %d, at least %d", seed, step, got, a, b, least)
			}
		}
		views = append(views, w.View())
		for _, path := range slices.Sorted(maps.Keys(nodes)) {
			w.do(tree.Op{Code: zk.OpDelete, Path: path, Version: -1})
		}
		for _, v := range views {
			if got := tree.Footprint(w.Tree); got != empty {
				t.Fatalf("seed %d: %d after all deletes, want %d", seed, got, empty)
			}
			v.Close()
		}
	}
}
