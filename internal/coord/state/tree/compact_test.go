package tree_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// TestCompactionKeepsUp runs jobs that each leave one znode in 50, with one step for each megabyte written.
func TestCompactionKeepsUp(t *testing.T) {
	const slack, jobBytes = 1 << 20, 8 << 20
	for _, withView := range []bool{false, true} {
		w := newWriter(t, tree.New(tree.Options{}))
		if withView {
			defer w.View().Close()
		}
		for job, size := range []int{0, 40_000, 300, 1000, 3000, 3600, 4300, 5200, 9000, 20_000, 30_000} {
			if withView && size < 1000 { // a View keeps records in place
				continue
			}
			n, data := jobBytes/(size+128), make([]byte, size)
			for i := range n {
				w.do(tree.Op{Code: zk.OpCreateContainer, Path: fmt.Sprint("/", job, "-", i), Data: data, ACL: openACL})
				if i%(n/8) == 0 {
					tree.Compact(w.Tree, slack)
				}
			}
			if held, need := w.Held(), tree.Footprint(w.Tree); held > need+4*slack {
				t.Fatalf("view %v, values of %d bytes: %d bytes are held for %d", withView, size, held, need)
			}
			for i := range n {
				if i%50 != 0 {
					w.do(tree.Op{Code: zk.OpDelete, Path: fmt.Sprint("/", job, "-", i), Version: -1})
				}
			}
		}
		settle(t, w.Tree)
		if held, need := w.Held(), tree.Footprint(w.Tree); !withView && held > need+slack/2 {
			t.Errorf("at rest, %d bytes are held for %d", held, need)
		}
	}
}

// settle compacts as far as possible, which must come to an end.
func settle(t *testing.T, x *tree.Tree) {
	t.Helper()
	for steps := 0; tree.Compact(x, 0); steps++ {
		if steps > 1000 {
			t.Fatal("compaction does not end")
		}
	}
	if err := x.Check(); err != nil {
		t.Fatal(err)
	}
}

// TestCompactionIsInvisible gives two trees the same writes, and compacts one of them.
func TestCompactionIsInvisible(t *testing.T) {
	for seed := range uint64(4) {
		rng := rand.New(rand.NewPCG(seed, 0))
		plain, compacted := newWriter(t, tree.New(tree.Options{})), newWriter(t, tree.New(tree.Options{}))
		apply := func(ops ...tree.Op) bool {
			for _, w := range []*writer{plain, compacted} {
				w.Apply(benchEnv, &tree.Command{Kind: tree.KindMulti, Session: 1, Ops: ops}, &w.r)
			}
			if !reflect.DeepEqual(plain.r, compacted.r) || plain.Digest() != compacted.Digest() {
				t.Fatalf("seed %d: %+v, want %+v", seed, compacted.r, plain.r)
			}
			return plain.r.Failed() == zk.OK
		}
		paths := []string{"/zookeeper"}
		var want, got *tree.View
		for step := range 16_000 {
			i, shrinks := rng.IntN(len(paths)), step/4000%2 == 1
			data := bytes.Repeat([]byte{byte(step)}, []int{0, 20, 500, 2000}[rng.IntN(4)])
			create := tree.Op{Code: zk.OpCreate, Path: fmt.Sprint("/", step), Data: data, ACL: openACL,
				Mode: []zk.CreateMode{zk.ModePersistent, zk.ModeEphemeral, zk.ModeContainer}[rng.IntN(3)]}
			remove := tree.Op{Code: zk.OpDelete, Path: paths[i], Version: -1}
			switch n := rng.IntN(10); {
			case step%1000 == 999:
				for _, name := range []string{"", "/zookeeper_limits", "/zookeeper_stats"} {
					apply(tree.Op{Code: zk.OpCreate, Path: "/zookeeper/quota" + paths[i] + name, ACL: openACL})
				}
			case n == 0:
				apply(create, remove, tree.Op{Code: zk.OpCheck, Path: "/missing"})
			case n == 1:
				apply(tree.Op{Code: zk.OpSetData, Path: paths[i], Data: data, Version: -1})
			case shrinks && n > 2:
				if apply(remove) {
					paths[i], paths = paths[len(paths)-1], paths[:len(paths)-1]
				}
			default:
				if n < 5 {
					create.Path = paths[i] + create.Path
				}
				if apply(create) {
					paths = append(paths, create.Path)
				}
			}
			if rng.IntN(100) == 0 {
				tree.Compact(compacted.Tree, 64<<10)
			}
			if rng.IntN(700) != 0 {
				continue
			}
			if err := compacted.Check(); err != nil {
				t.Fatalf("seed %d, step %d: %v", seed, step, err)
			}
			if want == nil {
				want, got = plain.View(), compacted.View()
				continue
			}
			if !bytes.Equal(snapshot(t, got), snapshot(t, want)) {
				t.Fatalf("seed %d, step %d: the snapshots differ", seed, step)
			}
			want.Close()
			got.Close()
			want = nil
		}
		settle(t, compacted.Tree)
	}
}

func TestFootprintCountsACLs(t *testing.T) {
	w := newWriter(t, tree.New(tree.Options{}))
	empty := tree.Footprint(w.Tree)
	acl := []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "digest", ID: fmt.Sprintf("user:%010000d", 0)}}}
	w.do(tree.Op{Code: zk.OpCreate, Path: "/a", ACL: acl})
	with := tree.Footprint(w.Tree)
	w.do(tree.Op{Code: zk.OpDelete, Path: "/a", Version: -1})
	if after := tree.Footprint(w.Tree); with < empty+10_000 || after != empty {
		t.Errorf("%d bytes before, %d with the ACL, %d after", empty, with, after)
	}
}
