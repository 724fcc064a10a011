package tree_test

import (
	"bytes"
	"errors"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// followSnapshot stages an empty ZooKeeper's snapshot with a zxid, and follows it.
func (r *replicas) followSnapshot(zxid int64) zk.Code {
	r.t.Helper()
	snapshot := tree.New(tree.Options{})
	im := snapshot.Import(zxid)
	newKeeper(r.t, 1).snapshotNow(im)
	sum, err := im.Settle()
	if err != nil {
		r.t.Fatal(err)
	}
	var b bytes.Buffer
	if _, err := snapshot.View().WriteTo(&b); err != nil {
		r.t.Fatal(err)
	}
	r.apply(1, tree.Command{Kind: tree.KindStage, Stage: r.index + 1, Data: b.Bytes()})
	return r.apply(1, tree.Command{
		Kind: tree.KindFollow, Stage: r.index, Offset: uint64(b.Len()), Epoch: zxid >> 32, Sum: sum,
		Source: "server.1=zk1:2888:3888:participant",
	}).Code
}

// propose logs a transaction as a voter does.
func (r *replicas) propose(x tree.Txn) zk.Code {
	r.t.Helper()
	one := tree.Command{Kind: tree.KindImport, Txn: &x}
	return r.apply(1, tree.Command{Kind: tree.KindPropose, Offset: uint64(x.Zxid - 1), Data: one.Append(nil)}).Code
}

func TestSnapshotWhileTransactionsAreProposed(t *testing.T) {
	const first, later = 1<<32 + 1, 1<<32 + 9
	write := tree.Txn{Type: zk.OpCreate, Ops: []tree.TxnOp{{Type: zk.OpCreate, Path: "/a", ACL: zk.OpenACL()}}}
	change := tree.Txn{Type: zk.OpReconfig, Ops: []tree.TxnOp{
		{Type: zk.OpReconfig, Path: "/zookeeper/config", Data: []byte("server.254=new1:2888:3888:participant")},
	}}
	for _, c := range []struct {
		name     string
		level    int
		proposed []tree.Txn
		want     zk.Code
	}{
		{"level 6, nothing", tree.LevelClock - 1, nil, zk.OK},
		{"level 6, a write", tree.LevelClock - 1, []tree.Txn{write}, zk.ErrBadArguments},
		{"level 6, the change", tree.LevelClock - 1, []tree.Txn{change}, zk.ErrBadArguments},
		{"level 7, a write", tree.LevelClock, []tree.Txn{write}, zk.OK},
		{"level 7, the change after a write", tree.LevelClock, []tree.Txn{write, change}, zk.ErrBadArguments},
		{"level 7, the change before a write", tree.LevelClock, []tree.Txn{change, write}, zk.ErrBadArguments},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &replicas{t: t, trees: [2]*tree.Tree{tree.New(tree.Options{}), tree.New(tree.Options{})}}
			r.apply(1, tree.Command{Kind: tree.KindLevel, Level: c.level})
			if code := r.followSnapshot(first); code != zk.OK {
				t.Fatal(code)
			}
			r.apply(1, tree.Command{Kind: tree.KindJoin, Offset: 1})
			last := int64(first)
			for _, x := range c.proposed {
				last++
				x.Zxid = last
				if code := r.propose(x); code != zk.OK {
					t.Fatal(code)
				}
			}
			r.restart()

			if code := r.followSnapshot(later); code != c.want {
				t.Fatalf("the snapshot: %v, want %v", code, c.want)
			}
			x := r.trees[0]
			if err := errors.Join(x.Check(), r.trees[1].Check()); err != nil || x.Level() != c.level {
				t.Fatalf("level %d, want %d; check: %v", x.Level(), c.level, err)
			}
			f, _ := x.Following()
			if c.want != zk.OK {
				if x.LastZxid() != first || !f.Joining || f.Proposed != last {
					t.Errorf("a refused snapshot leaves %+v at %#x", f, x.LastZxid())
				}
				return
			}
			if x.LastZxid() != later || f.Joining || f.Proposed != 0 {
				t.Errorf("the snapshot leaves %+v at %#x", f, x.LastZxid())
			}
			late := change // a voter must not get to acknowledge it: what it has logged before is gone
			late.Zxid = later + 1
			if code := r.propose(late); code != zk.ErrBadArguments {
				t.Errorf("a membership change after the snapshot: %v", code)
			}
		})
	}
}
