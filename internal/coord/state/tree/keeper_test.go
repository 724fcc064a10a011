package tree_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/tree/treetest"
	"gopherwood/zk"
)

// keeper is the model of Keeper's write operations.
func (m *model) keeper(env tree.Env, c *tree.Command, op tree.Op, o *outcome, multi bool) (r tree.OpResult) {
	code := op.Code
	switch {
	case code == zk.OpCreateIfNotExists && op.Mode.IsSequential():
		r.Code = zk.ErrBadArguments
	case code == zk.OpCreateIfNotExists:
		op.Code = zk.OpCreate
		if r = m.do(env, c, op, o, true); r.Code == zk.ErrNodeExists {
			r = tree.OpResult{Path: op.Path, Existed: true}
		}
	case !validPath(op.Path):
		r.Code = zk.ErrBadArguments
	case code == zk.OpCheckNotExists:
		r.Code = m.checkNotExists(op, c.Auth)
	default:
		r.Removed, r.Code = m.removeRecursive(op, c.Auth, o)
	}
	if r.Type = 0; multi {
		r.Type = code
	}
	return r
}

func (m *model) checkNotExists(op tree.Op, auth []zk.ID) zk.Code {
	switch parent, n := m.get(parentOf(op.Path)), m.nodes[op.Path]; {
	case parent != nil && !parent.readers(auth), n != nil && op.Version != -1 && !n.readers(auth):
		return zk.ErrNoAuth
	case n != nil && (op.Version == -1 || op.Version == n.stat.Version):
		return zk.ErrNodeExists
	}
	return zk.OK
}

func (m *model) removeRecursive(op tree.Op, auth []zk.ID, o *outcome) ([]string, zk.Code) {
	if slices.Contains([]string{"/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"}, op.Path) {
		return nil, zk.ErrBadArguments
	}
	if parent := m.get(parentOf(op.Path)); parent != nil && !mayDo(parent, zk.PermDelete, auth) {
		return nil, zk.ErrNoAuth
	}
	var paths []string
	denied := false
	for path, n := range m.nodes {
		if strings.HasPrefix(path+"/", op.Path+"/") {
			paths, denied = append(paths, path), denied || !mayDo(n, zk.PermDelete, auth)
		}
	}
	if int64(len(paths)) > int64(uint32(op.Version)) {
		return nil, zk.ErrNotEmpty
	}
	if denied {
		return nil, zk.ErrNoAuth
	}
	slices.SortFunc(paths, func(a, b string) int { return strings.Compare(b, a) })
	for _, path := range paths {
		m.remove(path, o)
	}
	return paths, zk.OK
}

// genKeeperCommand draws the commands of the other property tests, and replaces some operations by Keeper's.
var genKeeperCommand = rapid.Custom(func(t *rapid.T) *tree.Command {
	c := rapid.OneOf(genCommand, genQuotaCommand).Draw(t, "command")
	if c.Kind != tree.KindWrite && c.Kind != tree.KindMulti {
		return c
	}
	for i := range c.Ops {
		if rapid.IntRange(0, 2).Draw(t, "keep") == 0 {
			continue
		}
		switch o := &c.Ops[i]; o.Code {
		case zk.OpCreate, zk.OpCreate2:
			o.Code = zk.OpCreateIfNotExists
		case zk.OpCheck:
			o.Code = zk.OpCheckNotExists
		case zk.OpDelete:
			o.Code, o.Version = zk.OpRemoveRecursive, rapid.SampledFrom([]int32{1000, -1, 3, 2, 1, 0}).Draw(t, "limit")
		}
	}
	return c
})

func TestKeeperWritesAreTheModels(t *testing.T) {
	checkAgainstModel(t, genKeeperCommand, &tree.Command{Kind: tree.KindLevel, Level: tree.LevelKeeper})
}

func ensure(path string) tree.Op {
	return tree.Op{Code: zk.OpCreateIfNotExists, Path: path, ACL: zk.OpenACL()}
}

func absent(path string, version int32) tree.Op {
	return tree.Op{Code: zk.OpCheckNotExists, Path: path, Version: version}
}

func prune(path string, limit int32) tree.Op {
	return tree.Op{Code: zk.OpRemoveRecursive, Path: path, Version: limit}
}

// expect applies operations of session 1, one alone or several as a multi, and checks the code.
func (r *replicas) expect(want zk.Code, ops ...tree.Op) *tree.Result {
	r.t.Helper()
	c := tree.Command{Kind: tree.KindMulti, Session: 1, Ops: ops, EnforceQuota: true}
	if len(ops) == 1 {
		c.Kind = tree.KindWrite
	}
	res := r.apply(1, c)
	got := res.Code
	if got == zk.OK {
		got = res.Failed()
	}
	if got != want {
		r.t.Fatalf("%v %s: %v, want %v", ops[0].Code, ops[0].Path, got, want)
	}
	return res
}

func withSession(t *testing.T) *replicas {
	r := newReplicas(t)
	r.apply(1, tree.Command{Kind: tree.KindCreateSession, Session: 1, Timeout: 4000})
	return r
}

func TestCreateIfNotExists(t *testing.T) {
	r := withSession(t)
	first, second, sequential := ensure("/a"), ensure("/a"), ensure("/n")
	first.Data, second.Data, sequential.Mode = []byte("first"), []byte("second"), zk.ModePersistentSequential
	r.expect(zk.OK, first)
	if res := r.expect(zk.OK, second); res.Path != "/a" || len(res.Events) != 0 {
		t.Errorf("for an existing node: path %q, events %v", res.Path, res.Events)
	}
	if data, _, _ := r.trees[0].Get("/a", nil); string(data) != "first" {
		t.Errorf("the node has %q", data)
	}
	r.expect(zk.ErrBadArguments, sequential)
	r.expect(zk.ErrNoNode, ensure("/missing/a"))
	r.expect(zk.OK, ensure("/"), ensure("/a"), ensure("/a/b"), ensure("/a/b"), absent("/a/c", -1), absent("/a/b", 1))
	r.expect(zk.ErrNodeExists, ensure("/a/c"), absent("/a/c", 0))
	r.expect(zk.OK, absent("/a/c", -1))
}

func TestKeeperWritesCheckACLs(t *testing.T) {
	r := withSession(t)
	closed, kept := ensure("/a/closed"), ensure("/b/c/kept")
	closed.ACL = []zk.ACL{{Perms: zk.PermAll, ID: bob}}
	kept.ACL = []zk.ACL{{Perms: zk.PermRead, ID: zk.WorldAnyone}}
	r.expect(zk.OK, ensure("/a"), closed, ensure("/b"), ensure("/b/c"), kept, ensure("/b/d"))
	for _, op := range []tree.Op{ensure("/a/closed/x"), absent("/a/closed/x", -1), absent("/a/closed", 5), prune("/a/closed/x", 9), prune("/b", 9)} {
		r.expect(zk.ErrNoAuth, op)
	}
	r.expect(zk.ErrNodeExists, absent("/a/closed", -1), absent("/b/d", -1))
	r.expect(zk.ErrNodeExists, absent("/b/d", -1))
}

func TestRemoveRecursive(t *testing.T) {
	r := withSession(t)
	owned := ensure("/a/b/owned")
	owned.Mode = zk.ModeEphemeral
	r.expect(zk.OK, ensure("/a"), ensure("/a/c"), ensure("/a/b"), owned, ensure("/ab"))
	r.restart()
	before := r.trees[0].NodeCount()
	for _, path := range []string{"/", "/zookeeper", "/zookeeper/quota", "/a/", ""} {
		r.expect(zk.ErrBadArguments, prune(path, 1000))
	}
	r.expect(zk.OK, prune("/missing/too", 0))
	r.expect(zk.ErrNotEmpty, prune("/a", 3))
	if res := r.expect(zk.ErrNodeExists, prune("/a", 4), ensure("/a"), absent("/ab", -1)); len(res.Events) != 0 {
		t.Errorf("a failed multi has the events %v", res.Events)
	}
	if x := r.trees[0]; x.NodeCount() != before || x.EphemeralCount() != 1 || x.Check() != nil {
		t.Fatalf("after a rollback: %d nodes, want %d; %d ephemerals; %v", x.NodeCount(), before, x.EphemeralCount(), x.Check())
	}

	want := []string{"/a/c", "/a/b/owned", "/a/b", "/a"}
	if diff := cmp.Diff(want, r.expect(zk.OK, prune("/a", 4)).Ops[0].Removed); diff != "" {
		t.Error(diff)
	}
	r.expect(zk.OK, ensure("/a"), ensure("/a/b"), ensure("/a/b/owned"))
	if res := r.apply(1, tree.Command{Kind: tree.KindCloseSession, Session: 1}); len(res.Events) != 0 {
		t.Errorf("the session still owned something: %v", res.Events)
	}
}

func TestRemoveRecursiveIsBoundedPerCommand(t *testing.T) {
	x := tree.New(tree.Options{})
	var res tree.Result
	multi := func(ops ...tree.Op) zk.Code {
		x.Apply(tree.Env{}, &tree.Command{Kind: tree.KindMulti, Local: true, Ops: ops}, &res)
		return res.Failed()
	}
	fill := func(parent string, children int) {
		multi(ensure(parent))
		for i := range children {
			multi(ensure(fmt.Sprintf("%s/%d", parent, i)))
		}
	}
	x.Apply(tree.Env{}, &tree.Command{Kind: tree.KindLevel, Level: tree.LevelKeeper}, &res)
	fill("/a", tree.MaxRemoved-1)
	fill("/b", 0)
	if code := multi(prune("/b", 1), prune("/a", math.MaxInt32)); code != zk.ErrNotEmpty {
		t.Errorf("MaxRemoved+1 nodes: %v", code)
	}
	if code := multi(prune("/a", -1)); code != zk.OK || len(res.Ops[0].Removed) != tree.MaxRemoved {
		t.Errorf("MaxRemoved nodes: %v", code)
	}
	long := "/" + strings.Repeat("x", tree.MaxPathBytes-10)
	fill(long, tree.MaxRemovedBytes/len(long))
	if code := multi(prune(long, -1)); code != zk.ErrNotEmpty {
		t.Errorf("paths of more than MaxRemovedBytes: %v", code)
	}
	fill("/data", 0)
	data := make([]byte, 1<<20)
	for i := range tree.MaxRemovedBytes / len(data) {
		op := ensure(fmt.Sprintf("/data/%d", i))
		op.Data = data
		multi(op)
	}
	if code := multi(prune("/data", -1)); code != zk.ErrNotEmpty {
		t.Errorf("data of more than MaxRemovedBytes: %v", code)
	}
	multi(prune("/data/0", -1))
	if code := multi(prune("/data", -1)); code != zk.OK {
		t.Errorf("data of less than MaxRemovedBytes: %v", code)
	}
}

func TestKeeperWritesAndQuotas(t *testing.T) {
	r := withSession(t)
	for _, c := range quotaSetup(1, map[string]string{"/a": "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=3"}) {
		r.apply(1, *c)
	}
	stats := func(want string) {
		t.Helper()
		if got, _, _ := r.trees[0].Get("/zookeeper/quota/a/zookeeper_stats", nil); string(got) != want {
			t.Errorf("statistics %q, want %q", got, want)
		}
	}
	leaf := ensure("/a/b/c")
	leaf.Data = []byte("12345")
	r.expect(zk.OK, ensure("/a"), ensure("/a/b"), leaf)
	r.expect(zk.OK, leaf) // at the limit, but nothing is added
	r.expect(zk.ErrQuotaExceeded, ensure("/a/d"))
	r.expect(zk.ErrNoNode, prune("/a/b", 9), leaf)
	stats("count=3,bytes=5")
	r.expect(zk.OK, prune("/a/b", 9), ensure("/a/d"))
	stats("count=2,bytes=0")
}

func TestKeeperWritesAreRecordedAsCreatesAndDeletes(t *testing.T) {
	recorder := &tree.Recorder{}
	r := &replicas{t: t, trees: [2]*tree.Tree{tree.New(tree.Options{Recorder: recorder}), tree.New(tree.Options{})}}
	r.apply(1, tree.Command{Kind: tree.KindLevel, Level: tree.LevelKeeper})
	r.apply(1, tree.Command{Kind: tree.KindCreateSession, Session: 1})
	r.expect(zk.OK, ensure("/a"), ensure("/a"), absent("/b", -1), ensure("/a/b"))
	r.expect(zk.OK, ensure("/a"))
	r.expect(zk.ErrNodeExists, prune("/a", 9), absent("/", -1))
	r.expect(zk.OK, prune("/a", 9))
	want := []string{"2 client {1  [] false} create /a create /a/b", "5 client {1  [] false} delete /a/b delete /a"}
	if diff := cmp.Diff(want, recordedLines(t, recorder.Take().Records)); diff != "" {
		t.Error(diff)
	}
}

func TestKeeperWritesNeedTheirLevelAndNoZooKeeper(t *testing.T) {
	takeOver, err := treetest.TakeOver(treetest.Source, 0)
	if err != nil {
		t.Fatal(err)
	}
	for name, commands := range map[string][]tree.Command{
		"a lower level":       {{Kind: tree.KindLevel, Level: tree.LevelKeeper - 1}},
		"ZooKeeper leads":     takeOver[:len(takeOver)-1],
		"ZooKeeper stands by": takeOver,
	} {
		x := tree.New(tree.Options{})
		var res tree.Result
		for i := range commands {
			x.Apply(tree.Env{}, &commands[i], &res)
		}
		before := x.Digest()
		for _, op := range []tree.Op{ensure("/a"), absent("/a", -1), prune("/a", 1)} {
			ops := []tree.Op{{Code: zk.OpCreate, Path: "/b", ACL: zk.OpenACL()}, op}
			x.Apply(tree.Env{}, &tree.Command{Kind: tree.KindMulti, Local: true, Ops: ops}, &res)
			if res.Code != zk.ErrSessionMoved || x.Digest() != before {
				t.Errorf("%s: %v: code %v, changed: %v", name, op.Code, res.Code, x.Digest() != before)
			}
		}
	}
}

func TestKeeperOperationsInTheLog(t *testing.T) {
	for want, op := range map[byte]tree.Op{245: absent("/p", 3), 246: ensure("/p"), 247: prune("/p", -1)} {
		b := (&tree.Command{Kind: tree.KindWrite, Ops: []tree.Op{op}}).Append(nil)
		if at := strings.Index(string(b), "\x02/p"); at < 1 || b[at-1] != want {
			t.Errorf("%v is encoded as %x, want the byte %d before the path", op.Code, b, want)
		}
	}
}
