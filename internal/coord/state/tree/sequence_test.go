package tree_test

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/tree/treetest"
	"gopherwood/zk"
)

// withCounters returns replicas at a level, with the given sequence counters and session 1.
func withCounters(t *testing.T, level int, counters map[string]int32) *replicas {
	r := newReplicas(t)
	for _, x := range r.trees {
		if err := x.Restore(bytes.NewReader(treetest.WithCounters(t, counters))); err != nil {
			t.Fatal(err)
		}
	}
	if level > 0 {
		r.apply(1, tree.Command{Kind: tree.KindLevel, Level: level})
	}
	r.apply(1, tree.Command{Kind: tree.KindCreateSession, Session: 1})
	return r
}

// multi applies the operations and returns the last one's path, or the error.
func (r *replicas) multi(ops ...tree.Op) string {
	r.t.Helper()
	res := r.apply(1, tree.Command{Kind: tree.KindMulti, Session: 1, Ops: ops})
	if err := r.trees[0].Check(); err != nil {
		r.t.Fatal(err)
	}
	r.restart()
	if code := res.Failed(); code != zk.OK {
		return code.Error()
	}
	return res.Ops[len(ops)-1].Path
}

func plainOp(path string) tree.Op  { return tree.Op{Code: zk.OpCreate, Path: path, ACL: zk.OpenACL()} }
func deleteOp(path string) tree.Op { return tree.Op{Code: zk.OpDelete, Path: path, Version: -1} }

func sequentialOp(path string) tree.Op {
	return tree.Op{Code: zk.OpCreate, Path: path, ACL: zk.OpenACL(), Mode: zk.ModePersistentSequential}
}

func TestSequenceExhaustion(t *testing.T) {
	r := withCounters(t, tree.LevelSequence, map[string]int32{"/a": math.MaxInt32, "/b": math.MaxInt32, "/wrapped": -1})
	exists := zk.ErrNodeExists.Error()
	expect := func(want string, ops ...tree.Op) {
		t.Helper()
		if got := r.multi(ops...); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expect(exists, sequentialOp("/a/n"), sequentialOp("/a/n"))
	expect("/a/n2147483647", sequentialOp("/a/n"))
	expect(exists, sequentialOp("/a/other"))
	expect("", deleteOp("/a/n2147483647"))
	expect(exists, sequentialOp("/a/n"))
	expect("/a/n0000000000", deleteOp("/a"), plainOp("/a"), sequentialOp("/a/n"))
	for _, parent := range []string{"/b", "/wrapped"} {
		_, before, _ := r.trees[0].Get(parent, nil)
		expect(parent+"/y", plainOp(parent+"/x"), plainOp(parent+"/y"))
		expect(exists, sequentialOp(parent+"/n"))
		if _, after, _ := r.trees[0].Get(parent, nil); after.Cversion != before.Cversion+2 || after.Pzxid <= before.Pzxid {
			t.Errorf("%s: two creates change %+v to %+v", parent, before, after)
		}
	}
}

// The digests are those of the last release without levelSequence.
func TestOverflowReplaysUnchanged(t *testing.T) {
	for level, want := range []uint64{0xdf3b3674a212e654, 0xa012e37048776736, 0xe12b8286444a2dcf} {
		r := withCounters(t, level, map[string]int32{"/a": math.MaxInt32, "/b": -1})
		r.multi(sequentialOp("/a/n"), sequentialOp("/a/n"), sequentialOp("/b/n"), sequentialOp("/b/n"))
		if got := r.trees[0].Digest(); got != want {
			t.Errorf("level %d: digest %#x, want %#x", level, got, want)
		}
	}
}

func TestHighestSequences(t *testing.T) {
	counters := map[string]int32{"/a": tree.SequenceHigh - 1, "/z": -5}
	for i := range int32(300) { // several pages
		counters[fmt.Sprint("/n", i)] = i
	}
	r := withCounters(t, 0, counters)
	expect := func(want string) {
		t.Helper()
		for _, x := range r.trees {
			if s := tree.SequencesOf(x); fmt.Sprint(s.Highest(2), s.AnyHigh()) != want {
				t.Errorf("got %v %v, want %s", s.Highest(2), s.AnyHigh(), want)
			}
		}
	}
	expect("[{/z 2147483648} {/a 1610612735}] true")
	r.multi(deleteOp("/z"))
	r.multi(plainOp("/a/x"), deleteOp("/missing"))
	expect("[{/a 1610612735} {/n299 299}] false")
	r.multi(plainOp("/a/x"))
	expect("[{/a 1610612736} {/n299 299}] true")
	r.multi(deleteOp("/a/x"), deleteOp("/a"))
	expect("[{/n299 299} {/n298 298}] false")
}

func TestExhaustedCounterIsExportedAsMaximum(t *testing.T) {
	from := withCounters(t, 0, map[string]int32{"/a": -5}).trees[0]
	for _, export := range []func(tree.ForeignSink) error{from.Foreign, from.View().Foreign} {
		to := tree.New(tree.Options{})
		if err := export(to.Import(1)); err != nil {
			t.Fatal(err)
		}
		if got := tree.SequencesOf(to).Highest(1); !slices.Equal(got, []tree.Sequence{{Path: "/a", Used: math.MaxInt32}}) {
			t.Error(got)
		}
	}
}

func TestExhaustedContainerIsReaped(t *testing.T) {
	x := tree.New(tree.Options{})
	im := x.Import(1)
	if err := im.Node(&tree.Foreign{Path: "/c", ACL: zk.OpenACL(), Stat: zk.Stat{Cversion: -5, EphemeralOwner: math.MinInt64}}); err != nil {
		t.Fatal(err)
	}
	if err := im.Finish(); err != nil {
		t.Fatal(err)
	}
	before := x.Reapable(0, 1)
	x.Apply(tree.Env{}, &tree.Command{Kind: tree.KindLevel, Level: tree.LevelSequence}, new(tree.Result))
	if after := x.Reapable(0, 1); len(before) != 0 || len(after) != 1 {
		t.Errorf("reapable: %q below the level, %q at it", before, after)
	}
}

// While ZooKeeper is followed its rule applies. After the cutover the standby gets no digest that it can't match.
func TestOverflowDuringMigration(t *testing.T) {
	r := newReplicas(t)
	b := treetest.WithCounters(t, map[string]int32{"/a": math.MaxInt32})
	r.apply(1, tree.Command{Kind: tree.KindStage, Stage: 1, Data: b})
	r.apply(1, tree.Command{Kind: tree.KindFollow, Stage: 1, Offset: uint64(len(b))})
	x := r.trees[0]
	create := tree.TxnOp{Type: zk.OpCreate, Path: "/a/x", ACL: zk.OpenACL(), ParentCversion: math.MinInt32}
	r.apply(1, tree.Command{Kind: tree.KindImport, Txn: &tree.Txn{Zxid: x.LastZxid() + 1, Type: zk.OpCreate, Ops: []tree.TxnOp{create}, HasDigest: true, Digest: 1}})
	if _, stat, _ := x.Get("/a", nil); stat.NumChildren != 1 || stat.Pzxid != 0 || counterOf(x, "/a").IsExhausted() {
		t.Errorf("the parent differs from ZooKeeper's: %+v", stat)
	}
	if res := r.apply(1, tree.Command{Kind: tree.KindLead}); res.Code != zk.OK {
		t.Fatal("cutover:", res.Code)
	}
	var digests []bool
	for _, c := range []tree.Command{{Kind: tree.KindCreateSession, Session: 1}, {Kind: tree.KindWrite, Session: 1, Ops: []tree.Op{plainOp("/a/y")}}} {
		x.Txns(x.LastZxid(), &tree.Env{}, &c, r.apply(1, c), func(txn *tree.Txn) { digests = append(digests, txn.HasDigest) })
	}
	if !slices.Equal(digests, []bool{true, false}) {
		t.Errorf("digest before and after exhaustion: %v", digests)
	}
}

// counterOf is the sequence counter of parent, or zero if it has none.
func counterOf(x *tree.Tree, parent string) tree.Sequence {
	for _, s := range tree.SequencesOf(x).Highest(x.NodeCount()) {
		if s.Path == parent {
			return s
		}
	}
	return tree.Sequence{}
}
