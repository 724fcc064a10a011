package tree_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/tree/treetest"
	"gopherwood/zk"
)

// TestTxns: a ZooKeeper that carries out the transactions of any commands has the same nodes and sessions after each of them, and
// its zxids have no gap.
func TestTxns(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ours, err := treetest.TakenOver()
		if err != nil {
			t.Fatal(err)
		}
		theirs := tree.New(tree.Options{})
		im := theirs.Import(ours.LastZxid())
		if err := ours.Foreign(im); err != nil {
			t.Fatal(err)
		}
		var r tree.Result
		for i := range rapid.IntRange(1, 60).Draw(t, "commands") {
			c := genCommand.Draw(t, "command")
			if c.Local, c.EnforceQuota = false, false; c.Kind == tree.KindAttachSession {
				c.Timeout = 0 // ZooKeeper has no transaction for that: only the leader needs to know
			}
			cxid, answer := int32(0), false
			switch c.Kind {
			case tree.KindWrite, tree.KindMulti, tree.KindCreateSession, tree.KindAttachSession, tree.KindCloseSession:
				if via := uint8(rapid.IntRange(0, 2).Draw(t, "via")); via != 0 { // the bytes last as long as the command
					answer, cxid = c.Kind != tree.KindAttachSession, int32(i)
					c = &tree.Command{Kind: tree.KindThrough, Via: via, Cxid: cxid, Data: c.Append(nil)}
				}
			}
			before, env := ours.LastZxid(), tree.Env{Index: uint64(i + 1), Term: 1, TimeMs: int64(1000 + 10*i), Origin: 1}
			ours.Apply(env, c, &r)
			last := before
			ours.Txns(before, &env, c, &r, func(x *tree.Txn) {
				if last++; x.Zxid != last || x.Cxid != cxid {
					t.Fatalf("transaction %d of request %d comes behind %d of %d", x.Zxid, x.Cxid, last-1, cxid)
				}
				if err := im.Apply(x); err != nil || x.HasDigest && !im.Exact() {
					t.Fatalf("kind %d: ZooKeeper's digest is not right: %v", c.Kind, err)
				}
			})
			if last != ours.LastZxid() || answer && last == before {
				t.Fatalf("kind %d: the transactions end with %d, and the tree with %d", c.Kind, last, ours.LastZxid())
			}
		}
		var a, b, c foreignTree
		a.take(t, ours)
		v := ours.View()
		defer v.Close()
		c.take(t, v)
		if d := cmp.Diff(a, c); d != "" {
			t.Fatal("a view shows another tree: ", d)
		}
		b.take(t, theirs)
		if d := cmp.Diff(a, b); d != "" {
			t.Fatal(d)
		}
	})
}

// TestEpochEnds: the lower half of a zxid is never 0 for a ZooKeeper that follows, also in the middle of a command.
func TestEpochEnds(t *testing.T) {
	x, err := treetest.TakenOver()
	if err != nil {
		t.Fatal(err)
	}
	epoch := x.LastZxid() >> 32
	x.SetZxid(epoch<<32 | 0xfffffffd)
	var r tree.Result
	var got []string
	apply := func(c tree.Command) {
		before, env := x.LastZxid(), tree.Env{}
		x.Apply(env, &c, &r)
		x.Txns(before, &env, &c, &r, func(x *tree.Txn) { got = append(got, fmt.Sprintf("%d %x", x.Zxid>>32-epoch, uint32(x.Zxid))) })
	}
	apply(tree.Command{Kind: tree.KindCreateSession, Session: 1, Timeout: 4000})
	apply(tree.Command{Kind: tree.KindCreateSession, Session: 2, Timeout: 4000})
	apply(tree.Command{Kind: tree.KindExpire, Sessions: []int64{1, 2}})
	if want := "[0 fffffffe 0 ffffffff 1 1 1 2]"; fmt.Sprint(got) != want {
		t.Errorf("the transactions are %v, want %v", got, want)
	}
}

// foreignTree is what a ZooKeeper has of a tree.
type foreignTree struct {
	Sessions map[int64]int32
	Nodes    map[string]tree.Foreign
}

func (s *foreignTree) take(t *rapid.T, from interface{ Foreign(tree.ForeignSink) error }) {
	s.Sessions, s.Nodes = map[int64]int32{}, map[string]tree.Foreign{}
	if err := from.Foreign(s); err != nil {
		t.Fatal(err)
	}
}

func (s *foreignTree) Session(id int64, ms int32) error { s.Sessions[id] = ms; return nil }
func (s *foreignTree) Node(n *tree.Foreign) error {
	m := *n
	m.Data, m.ACL = append([]byte(nil), n.Data...), append([]zk.ACL(nil), n.ACL...)
	if n.Path == "/zookeeper/config" { // each server writes it for itself
		m.Data, m.Stat = nil, zk.Stat{}
	}
	m.Path = strings.Clone(n.Path)
	s.Nodes[m.Path] = m
	return nil
}
