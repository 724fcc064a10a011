package tree_test

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// replicas are two servers that apply the same log. The second is restored from a snapshot of its own now and then.
type replicas struct {
	t     *testing.T
	trees [2]*tree.Tree
	res   [2]tree.Result
	index uint64
}

func newReplicas(t *testing.T) *replicas {
	r := &replicas{t: t, trees: [2]*tree.Tree{tree.New(tree.Options{}), tree.New(tree.Options{})}}
	r.apply(1, tree.Command{Kind: tree.KindLevel, Level: tree.MaxLevel})
	return r
}

// apply sends a command of a server through its bytes to both.
func (r *replicas) apply(origin uint64, c tree.Command) *tree.Result {
	r.t.Helper()
	r.index++
	b := c.Append(nil)
	for i, x := range r.trees {
		var d tree.Command
		if err := d.Decode(b); err != nil {
			r.t.Fatal(err)
		}
		x.Apply(tree.Env{Index: r.index, TimeMs: int64(r.index), Origin: origin}, &d, &r.res[i])
	}
	r.same()
	return &r.res[0]
}

func (r *replicas) same() {
	r.t.Helper()
	if a, b := r.trees[0].Digest(), r.trees[1].Digest(); a != b || cmp.Diff(outcomeOf(r.trees[0], &r.res[0]), outcomeOf(r.trees[1], &r.res[1]), sameOutcome) != "" {
		r.t.Fatalf("two replicas of one log: digests %x and %x, results\n%+v\n%+v", a, b, r.res[0], r.res[1])
	}
}

// restart restores the second server from its own snapshot.
func (r *replicas) restart() {
	r.t.Helper()
	var b bytes.Buffer
	if _, err := r.trees[1].View().WriteTo(&b); err != nil {
		r.t.Fatal(err)
	}
	r.trees[1] = tree.New(tree.Options{})
	if err := r.trees[1].Restore(&b); err != nil {
		r.t.Fatal(err)
	}
	if r.trees[0].Digest() != r.trees[1].Digest() {
		r.t.Fatal("a snapshot gives another tree")
	}
}

// follow makes a state of ZooKeeper's that of both.
func (r *replicas) follow(im *tree.Importer, from *tree.Tree) *tree.Result {
	r.t.Helper()
	sum, err := im.Settle()
	if err != nil {
		r.t.Fatal(err)
	}
	var b bytes.Buffer
	if _, err := from.View().WriteTo(&b); err != nil {
		r.t.Fatal(err)
	}
	r.apply(1, tree.Command{Kind: tree.KindStage, Stage: r.index + 1, Data: b.Bytes()})
	return r.apply(1, tree.Command{Kind: tree.KindFollow, Stage: r.index, Offset: uint64(b.Len()), Epoch: 1, Sum: sum, Source: "zk1:2181"})
}

// transaction applies one of ZooKeeper's, as a whole or staged before.
func (r *replicas) transaction(x *tree.Txn, staged bool) {
	r.t.Helper()
	c := tree.Command{Kind: tree.KindImport, Txn: x}
	if !staged {
		r.apply(1, c)
		return
	}
	b := c.Append(nil)
	half := len(b) / 2
	r.apply(1, tree.Command{Kind: tree.KindStage, Stage: 7, Data: b[:half]})
	r.restart()
	r.apply(1, tree.Command{Kind: tree.KindStage, Stage: 7, Offset: uint64(half), Data: b[half:]})
	r.apply(1, tree.Command{Kind: tree.KindImportStaged, Stage: 7, Offset: uint64(len(b))})
}

// TestFollowToTheLetter: an ensemble that takes ZooKeeper's transactions one by one has ZooKeeper's tree, whatever comes twice.
func TestFollowToTheLetter(t *testing.T) {
	for seed := range uint64(60) {
		k := newKeeper(t, seed)
		k.dumps = true // nothing that only ZooKeeper 3.3 does
		for range 20 + k.r.IntN(40) {
			k.step()
		}
		copied := tree.New(tree.Options{})
		im := copied.Import(k.tree.LastZxid())
		k.snapshotNow(im)
		r := newReplicas(t)
		if res := r.follow(im, copied); res.Code != zk.OK {
			t.Fatal(res.Code)
		}
		from := len(k.log)
		for range 60 {
			k.step()
		}
		for i := from; i < len(k.log); i++ {
			if k.r.IntN(8) == 0 {
				i = max(from, i-3) // a new leader's link
			}
			r.transaction(&k.log[i], k.r.IntN(10) == 0)
			if k.r.IntN(20) == 0 {
				r.restart()
			}
		}
		f, ok := r.trees[0].Following()
		if !ok || f.Wrong != 0 || r.trees[0].LastZxid() != k.tree.LastZxid() {
			t.Fatalf("seed %d: %+v at 0x%x, and ZooKeeper is at 0x%x", seed, f, r.trees[0].LastZxid(), k.tree.LastZxid())
		}
		want, got := all(t, k.tree), all(t, r.trees[0])
		got.nodes["/zookeeper"].Stat.NumChildren = 1 // this ZooKeeper has no /zookeeper/config
		for path, n := range want.nodes {
			if g := got.nodes[path]; fmt.Sprint(n) != fmt.Sprint(g) {
				t.Errorf("seed %d: %s is %+v, want %+v", seed, path, g, n)
			}
		}
		if fmt.Sprint(want.sessions) != fmt.Sprint(got.sessions) {
			t.Errorf("seed %d: sessions %v, want %v", seed, got.sessions, want.sessions)
		}
		if err := errors.Join(r.trees[0].Check(), r.trees[1].Check()); err != nil {
			t.Fatal(err)
		}
	}
}

// snapshotNow gives im the state as it is.
func (k *keeper) snapshotNow(im *tree.Importer) {
	if err := k.tree.Foreign(im); err != nil {
		k.t.Fatal(err)
	}
}

// TestAsks: what clients write is void until ZooKeeper makes a transaction of it, and what it never got to is carried out
// once when it has lost the say.
func TestAsks(t *testing.T) {
	r := newReplicas(t)
	k := newKeeper(t, 1)
	copied := tree.New(tree.Options{})
	im := copied.Import(k.tree.LastZxid())
	k.snapshotNow(im)
	r.follow(im, copied)
	const session, here, there = 0x7e0001, 7, 8
	zxid := k.tree.LastZxid()
	txn := func(x tree.Txn) *tree.Result {
		t.Helper()
		zxid++
		x.Zxid, x.TimeMs = zxid, zxid
		res := r.apply(1, tree.Command{Kind: tree.KindImport, Txn: &x})
		if f, _ := r.trees[0].Following(); f.Wrong != 0 {
			t.Fatalf("after %+v the tree is another", x)
		}
		return res
	}
	asked := func(n uint64, c tree.Command) {
		t.Helper()
		if res := r.apply(here, c); res.Asked != n || res.Code != zk.OK {
			t.Fatalf("ask %d of %+v with code %v, want ask %d", res.Asked, c, res.Code, n)
		}
		r.restart()
	}
	create := func(path string) tree.Command {
		return tree.Command{Kind: tree.KindWrite, Session: session, Ops: []tree.Op{{Code: zk.OpCreate, Path: path, ACL: zk.OpenACL()}}}
	}
	passwd := tree.ForeignPassword(session)
	if res := r.apply(here, create("/a")); res.Code != zk.ErrSessionExpired {
		t.Error("a write of nobody's: ", res.Code)
	}
	asked(1, tree.Command{Kind: tree.KindCreateSession, Session: session, Timeout: 4000, Passwd: passwd})
	if res := txn(tree.Txn{Type: zk.OpCreateSession, Session: session, Timeout: 4000}); res.Answers != 1 || res.Session.Owner != here {
		t.Errorf("the new session: %+v", res)
	}
	if res := r.apply(there, create("/a")); res.Code != zk.ErrSessionMoved {
		t.Error("a write through another server: ", res.Code)
	}
	asked(2, create("/a"))
	asked(3, create("/a"))
	asked(4, tree.Command{Kind: tree.KindSync, Session: session})
	made := tree.Txn{Type: zk.OpCreate, Session: session, Cxid: tree.AskCxid(1, 2), Ops: []tree.TxnOp{{Type: zk.OpCreate, Path: "/a", ACL: zk.OpenACL(), ParentCversion: 1}}}
	if res := txn(made); res.Answers != 2 || res.Path != "/a" || res.Stat.Czxid != zxid || len(res.Events) != 2 {
		t.Errorf("the create: %+v", res)
	}
	// The leader's link breaks. What ZooKeeper still hears over the old one means nothing.
	r.apply(1, tree.Command{Kind: tree.KindFollow, Epoch: 1})
	if res := txn(tree.Txn{Type: zk.OpError, Session: session, Cxid: tree.AskCxid(1, 3), Err: zk.ErrSessionMoved}); res.Answers != 0 {
		t.Errorf("the old link's answer counts: %+v", res)
	}
	if res := txn(tree.Txn{Type: zk.OpError, Session: session, Cxid: tree.AskCxid(2, 3), Err: zk.ErrNodeExists}); res.Answers != 3 || res.Code != zk.ErrNodeExists {
		t.Errorf("the second create: %+v", res)
	}
	if res := r.apply(1, tree.Command{Kind: tree.KindAnswer, Offset: 4}); res.Answers != 4 || res.Code != zk.OK {
		t.Errorf("the sync: %+v", res)
	}
	asked(5, tree.Command{Kind: tree.KindAttachSession, Session: session, Passwd: passwd})
	if res := r.apply(1, tree.Command{Kind: tree.KindAnswer, Offset: 5}); res.Answers != 5 || res.Session.Owner != here || res.Session.TimeoutMs != 4000 {
		t.Errorf("the session's return: %+v", res)
	}
	asked(6, create("/b"))
	asked(7, create("/b"))
	var left []uint64
	r.trees[0].Asks(7, func(a tree.Ask) bool { left = append(left, a.N); return true })
	if fmt.Sprint(left) != "[7]" {
		t.Errorf("asks from 7 on: %v", left)
	}
	before := r.trees[0].LastZxid()
	if res := r.apply(1, tree.Command{Kind: tree.KindLead, Epoch: 1}); res.Code != zk.OK {
		t.Fatal(res.Code)
	}
	for i, want := range []zk.Code{zk.OK, zk.ErrNodeExists} {
		var c tree.Command
		for j, x := range r.trees {
			if !x.NextAsk(&tree.Env{TimeMs: 9}, &c, &r.res[j]) {
				t.Fatal("nothing is left")
			}
		}
		r.same()
		if res := r.res[0]; res.Answers != uint64(6+i) || res.Code != want || res.Zxid>>32 <= before>>32 {
			t.Errorf("what was left: %+v", res)
		}
	}
	for _, x := range r.trees {
		var c tree.Command
		if x.NextAsk(&tree.Env{}, &c, &r.res[0]) || x.Follows() || !x.FromZooKeeper() || x.Check() != nil {
			t.Error("it does not stand alone: ", x.Check())
		}
	}
	if res := r.apply(here, create("/c")); res.Code != zk.OK || res.Asked != 0 {
		t.Errorf("a write after it: %+v", res)
	}
	late := tree.New(tree.Options{})
	im = late.Import(k.tree.LastZxid())
	k.snapshotNow(im)
	if res := r.follow(im, late); res.Code == zk.OK || r.trees[0].Follows() {
		t.Error("a late state of ZooKeeper's has taken the place of what this ensemble has")
	}
}

// TestFollowNotices: a tree that is not ZooKeeper's any more says since when, and takes nothing more than a new state.
func TestFollowNotices(t *testing.T) {
	k := newKeeper(t, 3)
	r := newReplicas(t)
	begin := func() *tree.Result {
		copied := tree.New(tree.Options{})
		im := copied.Import(k.tree.LastZxid())
		k.snapshotNow(im)
		return r.follow(im, copied)
	}
	begin()
	for _, wrong := range []tree.Txn{
		{Type: zk.OpDelete, Ops: []tree.TxnOp{{Type: zk.OpDelete, Path: "/none"}}},
		{Type: zk.OpSetData, Ops: []tree.TxnOp{{Type: zk.OpSetData, Path: "/none"}}},
		{Type: zk.OpSetACL, Ops: []tree.TxnOp{{Type: zk.OpSetACL, Path: "/none"}}},
		{Type: zk.OpCreate, Ops: []tree.TxnOp{{Type: zk.OpCreate, Path: "/none/a"}}},
		{Type: zk.OpCreate, Ops: []tree.TxnOp{{Type: zk.OpCreate, Path: "/a", Ephemeral: true}}},
		{Type: zk.OpCreate, HasDigest: true, Ops: []tree.TxnOp{{Type: zk.OpCreate, Path: "/a"}}},
		{Type: zk.OpError, Err: zk.ErrNoNode, HasDigest: true},
	} {
		wrong.Zxid = k.tree.LastZxid() + 1
		r.apply(1, tree.Command{Kind: tree.KindImport, Txn: &wrong})
		if f, _ := r.trees[0].Following(); f.Wrong != wrong.Zxid {
			t.Errorf("nothing is noticed of %+v: %+v", wrong, f)
		}
		next := tree.Txn{Zxid: wrong.Zxid + 1, Type: zk.OpError, Err: zk.ErrNoNode}
		if res := r.apply(1, tree.Command{Kind: tree.KindImport, Txn: &next}); res.Code == zk.OK {
			t.Error("it goes on")
		}
		if res := r.apply(1, tree.Command{Kind: tree.KindLead}); res.Code == zk.OK {
			t.Error("it leads")
		}
		if res := begin(); res.Code != zk.OK {
			t.Fatal(res.Code)
		}
		r.restart()
	}
}

// TestReturn: nothing changes any more once the state is to go back to ZooKeeper, until this ensemble leads again, or somebody there
// goes on from it.
func TestReturn(t *testing.T) {
	r := newReplicas(t)
	r.apply(7, tree.Command{Kind: tree.KindCreateSession, Session: 5, Timeout: 4000})
	write := tree.Command{Kind: tree.KindWrite, Session: 5, Ops: []tree.Op{{Code: zk.OpCreate, Path: "/a", ACL: zk.OpenACL()}}}
	r.apply(1, tree.Command{Kind: tree.KindReturn})
	r.restart()
	before := r.trees[0].Digest()
	for _, c := range []tree.Command{write, {Kind: tree.KindExpire, Sessions: []int64{5}}, {Kind: tree.KindReturn},
		{Kind: tree.KindFollow, Stage: 1, Epoch: 1}, {Kind: tree.KindImport, Txn: &tree.Txn{Zxid: r.trees[0].LastZxid() + 2}}} {
		r.apply(7, c)
		if f, ok := r.trees[0].Following(); !ok || !f.Returned || r.trees[0].Digest() != before {
			t.Errorf("%+v has changed something: %+v", c, f)
		}
	}
	if res := r.apply(1, tree.Command{Kind: tree.KindLead}); res.Code != zk.OK || r.trees[0].Follows() {
		t.Error("it does not lead again: ", res.Code)
	}
	if res := r.apply(7, write); res.Code != zk.OK {
		t.Error(res.Code)
	}
	r.apply(1, tree.Command{Kind: tree.KindReturn})
	r.apply(1, tree.Command{Kind: tree.KindImport, Txn: &tree.Txn{Type: zk.OpError, Err: zk.ErrNoNode, Zxid: (r.trees[0].LastZxid()>>32+1)<<32 + 1}})
	r.apply(1, tree.Command{Kind: tree.KindFollow, Epoch: r.trees[0].LastZxid() >> 32})
	if f, ok := r.trees[0].Following(); !ok || f.Returned || r.trees[0].Check() != nil {
		t.Errorf("it does not follow who goes on: %+v, %v", f, r.trees[0].Check())
	}
}
