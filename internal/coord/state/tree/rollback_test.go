package tree_test

import (
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/tree/treetest"
	"gopherwood/zk"
)

// tookOver are replicas that have taken over from a ZooKeeper at a level, and list a member of their own.
func tookOver(t *testing.T, level int) *replicas {
	commands, err := treetest.TakeOver(treetest.Source, 0)
	if err != nil {
		t.Fatal(err)
	}
	commands[0].Level = level
	r := &replicas{t: t, trees: [2]*tree.Tree{tree.New(tree.Options{}), tree.New(tree.Options{})}}
	for _, c := range append(commands, tree.Command{Kind: tree.KindConfig, Ops: []tree.Op{{Code: zk.OpSetData, Path: "/zookeeper/config", Version: -1, Data: []byte("server.1=new1:2888:3888")}}}) {
		r.apply(1, c)
	}
	return r
}

func TestRollbackMarker(t *testing.T) {
	for name, c := range map[string]struct {
		level  int
		source string
		txns   []zk.OpCode
		listed bool // ZooKeeper's servers, at once
	}{
		"by restart":                  {level: tree.LevelRollback, txns: []zk.OpCode{zk.OpSetData}},
		"by reconfig":                 {level: tree.LevelRollback, source: treetest.Source, txns: []zk.OpCode{zk.OpSetData, zk.OpReconfig}, listed: true},
		"by restart, previous level":  {level: tree.LevelSequence},
		"by reconfig, previous level": {level: tree.LevelSequence, source: treetest.Source, txns: []zk.OpCode{zk.OpReconfig}},
	} {
		t.Run(name, func(t *testing.T) {
			r := tookOver(t, c.level)
			x, marks := r.trees[0], c.level == tree.LevelRollback
			lists := func() bool {
				data, _, _ := x.Get("/zookeeper/config", nil)
				return strings.Contains(string(data), "zk1")
			}
			before, back := x.LastZxid(), tree.Command{Kind: tree.KindReturn, Source: c.source, Via: 1}
			var txns []zk.OpCode
			x.Txns(before, &tree.Env{}, &back, r.apply(1, back), func(txn *tree.Txn) {
				if txns = append(txns, txn.Type); txn.Type == zk.OpSetData && txn.Zxid != tree.RollbackMarker(x) {
					t.Errorf("the standby gets 0x%x, and the marker is 0x%x", txn.Zxid, tree.RollbackMarker(x))
				}
			})
			r.restart()
			f, _ := r.trees[1].Following()
			if !slices.Equal(txns, c.txns) || !f.Pending || f.Marked != marks || lists() != c.listed {
				t.Errorf("transactions %v, state %+v, ZooKeeper is listed: %v", txns, f, lists())
			}
			r.apply(1, tree.Command{Kind: tree.KindFollow, Epoch: f.Epoch + 1, Source: treetest.Source})
			r.restart()
			if f, _ := x.Following(); f.Pending || lists() != marks {
				t.Errorf("with a link: state %+v, ZooKeeper is listed: %v", f, lists())
			}
		})
	}
}
