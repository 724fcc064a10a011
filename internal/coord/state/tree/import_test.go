package tree_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// keeper is a ZooKeeper that writes transactions at random. Its tree is an Importer that sees each of them once.
type keeper struct {
	t     *testing.T
	r     *rand.Rand
	tree  *tree.Tree
	im    *tree.Importer
	log   []tree.Txn
	live  []int64 // sessions
	next  int64
	dumps bool // a snapshot was begun
}

// everything is a tree.ForeignSink that remembers.
type everything struct {
	sessions map[int64]int32
	nodes    map[string]*tree.Foreign
	order    []string
	digest   uint64
}

func (e *everything) Session(id int64, timeoutMs int32) error {
	e.sessions[id] = timeoutMs
	return nil
}

func (e *everything) Node(n *tree.Foreign) error {
	k := *n
	k.Path, k.Data, k.ACL = strings.Clone(n.Path), bytes.Clone(n.Data), slices.Clone(n.ACL)
	e.nodes[k.Path] = &k
	e.order = append(e.order, k.Path)
	e.digest += tree.ForeignDigest(n)
	return nil
}

func all(t *testing.T, x *tree.Tree) *everything {
	t.Helper()
	e := &everything{sessions: map[int64]int32{}, nodes: map[string]*tree.Foreign{}}
	if err := x.Foreign(e); err != nil {
		t.Fatal(err)
	}
	return e
}

func newKeeper(t *testing.T, seed uint64) *keeper {
	k := &keeper{t: t, r: rand.New(rand.NewPCG(seed, 1)), tree: tree.New(tree.Options{}), next: 1 << 40}
	k.im = k.tree.Import(0)
	for _, path := range []string{"/zookeeper", "/zookeeper/quota"} {
		if err := k.im.Node(&tree.Foreign{Path: path, Data: []byte{}, ACL: zk.OpenACL()}); err != nil {
			t.Fatal(err)
		}
	}
	return k
}

// lists are the ACLs that nodes get.
var lists = [][]zk.ACL{zk.OpenACL(), {{Perms: 1, ID: zk.WorldAnyone}}, {{Perms: 31, ID: zk.ID{Scheme: "digest", ID: "a:b"}}}, {}}

// step writes one transaction.
func (k *keeper) step() {
	now := all(k.t, k.tree)
	x := tree.Txn{Zxid: k.tree.LastZxid() + 1, TimeMs: 1000 + int64(len(k.log)), HasDigest: true}
	if k.r.IntN(40) == 0 {
		x.Zxid = (x.Zxid>>32+1)<<32 + 1
	}
	switch p := k.r.IntN(20); {
	case p == 0 || len(k.live) == 0:
		k.next++
		k.live = append(k.live, k.next)
		x.Type, x.Session, x.Timeout = zk.OpCreateSession, k.next, 5000
	case p == 1:
		i := k.r.IntN(len(k.live))
		x.Type, x.Session = zk.OpCloseSession, k.live[i]
		k.live = slices.Delete(k.live, i, i+1)
		if k.dumps || k.r.IntN(2) == 0 { // before 3.6 there was no list, and a parent in a snapshot could miss the end of a child
			for _, path := range now.order {
				if now.nodes[path].Stat.EphemeralOwner == x.Session {
					x.Closed = append(x.Closed, path)
				}
			}
		}
	case p == 2:
		x.Type, x.Err = zk.OpError, zk.ErrNoNode
	default:
		x.Type, x.Session = zk.OpMulti, k.live[k.r.IntN(len(k.live))]
		touched := map[string]bool{}
		for range 1 + k.r.IntN(3) {
			if op, ok := k.op(now, touched); ok {
				x.Ops = append(x.Ops, op)
			}
		}
		if len(x.Ops) == 1 {
			x.Type = x.Ops[0].Type
		}
	}
	once := x
	once.HasDigest = false
	if err := k.im.Apply(&once); err != nil {
		k.t.Fatal(err)
	}
	x.Digest = all(k.t, k.tree).digest
	if err := k.im.Compare(x.Digest); err != nil || !k.im.Exact() {
		k.t.Fatalf("the digest that is kept is not that of the nodes: %v, after %+v", err, x)
	}
	k.log = append(k.log, x)
}

// op is a change that is allowed now. A multi changes no node twice here, and none below a new one.
func (k *keeper) op(now *everything, touched map[string]bool) (op tree.TxnOp, ok bool) {
	path := now.order[k.r.IntN(len(now.order))]
	n := now.nodes[path]
	if touched[path] {
		return op, false
	}
	touched[path] = true
	data := [][]byte{nil, {}, []byte("x"), bytes.Repeat([]byte("y"), 300)}[k.r.IntN(4)]
	acl := lists[k.r.IntN(len(lists))]
	ours := strings.HasPrefix(path, "/zookeeper")
	switch p := k.r.IntN(10); {
	case p < 5 && !ours && tree.ForeignOwner(n.Stat.EphemeralOwner).Session() == 0:
		op = tree.TxnOp{Type: zk.OpCreate, Path: fmt.Sprintf("%s/%d", path, k.r.IntN(4)), Data: data, ACL: acl, ParentCversion: n.Stat.Cversion + 1}
		switch k.r.IntN(8) {
		case 0:
			op.Type = zk.OpCreateContainer
		case 1:
			op.Type, op.TTL = zk.OpCreateTTL, 5000
		case 2, 3:
			op.Ephemeral = true
		case 4:
			if !k.dumps { // only ZooKeeper 3.3 wrote it, and can't apply it twice either
				op.ParentCversion = -1
			}
		}
		return op, now.nodes[op.Path] == nil
	case p < 8 && !ours && path != "":
		parent := path[:strings.LastIndexByte(path, '/')]
		if n.Stat.NumChildren > 0 || touched[parent] {
			return op, false
		}
		touched[parent] = true // nobody creates a node below one that goes, nor counts wrong
		return tree.TxnOp{Type: zk.OpDelete, Path: path}, true
	case p == 8:
		return tree.TxnOp{Type: zk.OpSetACL, Path: path, ACL: acl, Version: n.Stat.Aversion + 1}, true
	}
	if path == "" {
		path = "/"
	}
	return tree.TxnOp{Type: zk.OpSetData, Path: path, Data: data, Version: n.Stat.Version + 1}, true
}

// snapshot gives im what a ZooKeeper writes while it goes on: each node as it is when its turn comes, and the children that it
// had then. The ACLs are written first.
func (k *keeper) snapshot(im *tree.Importer) {
	began := all(k.t, k.tree)
	k.dumps = true
	for _, id := range slices.Sorted(maps.Keys(began.sessions)) {
		if err := im.Session(id, began.sessions[id]); err != nil {
			k.t.Fatal(err)
		}
	}
	known := func(acl []zk.ACL) bool {
		return slices.Equal(acl, zk.OpenACL()) || slices.ContainsFunc(slices.Collect(maps.Values(began.nodes)), func(n *tree.Foreign) bool { return slices.Equal(n.ACL, acl) })
	}
	var dump func(path string)
	dump = func(path string) {
		if k.r.IntN(3) == 0 {
			k.step()
		}
		now := all(k.t, k.tree)
		n := now.nodes[path]
		if n == nil {
			return
		}
		if !known(n.ACL) {
			n.ACL = nil
		}
		if err := im.Node(n); err != nil {
			k.t.Fatal(err)
		}
		for _, child := range now.order {
			if i := strings.LastIndexByte(child, '/'); i >= 0 && child[:i] == path {
				dump(child)
			}
		}
	}
	dump("")
}

// TestImportWhileItChanges: a snapshot that was written while its server went on, and the log behind it, give that server's tree.
func TestImportWhileItChanges(t *testing.T) {
	for seed := range uint64(150) {
		k := newKeeper(t, seed)
		for range 20 + k.r.IntN(40) {
			k.step()
		}
		from := k.tree.LastZxid()
		copied := tree.New(tree.Options{})
		im := copied.Import(from)
		k.snapshot(im)
		for range k.r.IntN(10) {
			k.step()
		}
		for i := range k.log {
			if k.log[i].Zxid > from {
				if err := im.Apply(&k.log[i]); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
		}
		if err := errors.Join(im.Finish(), k.im.Finish(), copied.Check(), k.tree.Check()); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if copied.Digest() != k.tree.Digest() {
			want, got := all(t, k.tree), all(t, copied)
			for path, n := range want.nodes {
				if fmt.Sprint(n) != fmt.Sprint(got.nodes[path]) {
					t.Errorf("%s: %+v, want %+v", path, got.nodes[path], n)
				}
			}
			t.Fatalf("seed %d: another tree; sessions %v, want %v", seed, got.sessions, want.sessions)
		}
		var b bytes.Buffer
		if _, err := copied.View().WriteTo(&b); err != nil {
			t.Fatal(err)
		}
		if again := tree.New(tree.Options{}); again.Restore(&b) != nil || again.Digest() != copied.Digest() || !again.FromZooKeeper() {
			t.Fatalf("seed %d: the tree does not survive a snapshot of its own", seed)
		}
	}
}
