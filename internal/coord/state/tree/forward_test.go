package tree_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// timeline is a tree that records its history, a copy that is rolled forward with the records, and the nodes that the tree
// had after each command.
type timeline struct {
	t        fataler
	tree     *tree.Tree
	recorder *tree.Recorder
	copied   *tree.Tree
	forward  *tree.Forward
	env      tree.Env
	steps    []timelineStep
}

type timelineStep struct {
	before       nodeImages
	transactions []change.Transaction
}

// nodeImages are all nodes of a tree, by path.
type nodeImages map[string]change.Node

// Session implements tree.ForeignSink.
func (nodeImages) Session(int64, int32) error { return nil }

// Node implements tree.ForeignSink, which makes the expectation independent of the recorder.
func (all nodeImages) Node(f *tree.Foreign) error {
	n := change.Node{Data: bytes.Clone(f.Data), Stat: f.Stat, ACL: slices.Clone(f.ACL), Kind: change.Persistent}
	switch owner := tree.ForeignOwner(f.Stat.EphemeralOwner); {
	case owner.Container():
		n.Kind, n.Stat.EphemeralOwner = change.Container, 0
	case owner.TTL() != 0:
		n.Kind, n.TTLMs, n.Stat.EphemeralOwner = change.TTL, owner.TTL(), 0
	case owner != 0:
		n.Kind = change.Ephemeral
	}
	n.Sequence, n.Stat.NumChildren, n.Stat.DataLength = f.Stat.Cversion, 0, int32(len(f.Data))
	path := "/" + strings.TrimPrefix(strings.Clone(f.Path), "/")
	all[path] = n
	return nil
}

func imagesOf(t fataler, x *tree.Tree) nodeImages {
	all, children := nodeImages{}, map[string]int32{}
	if err := x.Foreign(all); err != nil {
		t.Fatal(err)
	}
	for path := range all {
		if path != zk.Root {
			children[zk.Parent(path)]++
		}
	}
	for path, n := range all {
		n.SetCounters(change.Counters{Sequence: n.Sequence, NumChildren: children[path], Pzxid: n.Stat.Pzxid})
		all[path] = n
	}
	return all
}

func sameImage(a, b change.Node) bool {
	return bytes.Equal(a.Data, b.Data) && (a.Data == nil) == (b.Data == nil) && a.Stat == b.Stat && slices.Equal(a.ACL, b.ACL) &&
		a.Kind == b.Kind && a.TTLMs == b.TTLMs && a.Sequence == b.Sequence
}

// equal compares all but the data of the nodes that ignore selects.
func (all nodeImages) equal(t fataler, what string, got nodeImages, ignore func(path string) bool) {
	want, got := maps.Clone(all), maps.Clone(got)
	for _, m := range []nodeImages{want, got} {
		for path, n := range m {
			if path == "/zookeeper/config" {
				n.Stat.Version, n.Stat.Mzxid, n.Stat.Mtime = 0, 0, 0
			} else if !ignore(path) {
				continue
			}
			n.Data, n.Stat.DataLength = nil, 0
			m[path] = n
		}
	}
	if !maps.EqualFunc(want, got, sameImage) {
		t.Fatal(what, ": real (-) and reconstructed (+) nodes differ:\n", cmp.Diff(want, got))
	}
}

func isQuotaStats(path string) bool { return strings.HasSuffix(path, "/zookeeper_stats") }

func newTimeline(t fataler, exclude ...string) *timeline {
	l := &timeline{t: t, recorder: &tree.Recorder{Exclude: exclude}, env: tree.Env{Term: 1, Origin: 8, TimeMs: 1 << 40}}
	l.tree = tree.New(tree.Options{Recorder: l.recorder})
	l.backUp()
	return l
}

// backUp starts the copy and the steps anew.
func (l *timeline) backUp() {
	v := l.tree.View()
	defer v.Close()
	l.copied, l.steps = tree.New(tree.Options{}), nil
	if err := l.copied.Restore(bytes.NewReader(snapshot(l.t, v))); err != nil {
		l.t.Fatal(err)
	}
	l.forward = tree.NewForward(l.copied)
}

// record applies a command to the tree alone.
func (l *timeline) record(c *tree.Command) (all []change.Transaction) {
	l.env.Index++
	l.env.TimeMs += 3
	l.tree.Apply(l.env, c, new(tree.Result))
	for records := l.recorder.Take().Records; len(records) > 0; {
		r, rest, err := changelog.Next(records)
		if err != nil {
			l.t.Fatal(err)
		}
		tx, err := r.Decode(nil)
		if err != nil {
			l.t.Fatal(err)
		}
		all, records = append(all, tx), rest
	}
	return all
}

// apply applies a command, and checks that its records roll the copy forward to the same nodes.
func (l *timeline) apply(c *tree.Command) {
	step := timelineStep{before: imagesOf(l.t, l.tree), transactions: l.record(c)}
	l.steps = append(l.steps, step)
	for i := range step.transactions {
		if err := l.forward.Apply(&step.transactions[i]); err != nil {
			l.t.Fatal(err)
		}
		if err := l.copied.Check(); err != nil {
			l.t.Fatal(err)
		}
	}
	if err := l.forward.Compare(l.tree); err != nil {
		l.t.Fatal(err)
	}
	excluded := l.forward.Excluded()
	imagesOf(l.t, l.tree).equal(l.t, fmt.Sprintf("rolled forward to %#x", l.tree.LastZxid()), imagesOf(l.t, l.copied), func(path string) bool {
		return slices.Contains(excluded, path) || len(l.recorder.Exclude) > 0 && isQuotaStats(path)
	})
}

// rewind checks that the before-images lead from the tree back through all its states.
func (l *timeline) rewind() {
	nodes := imagesOf(l.t, l.tree)
	for _, step := range slices.Backward(l.steps) {
		for _, tx := range slices.Backward(step.transactions) {
			for _, c := range slices.Backward(tx.Changes) {
				if delete(nodes, c.Path); c.Before != nil {
					nodes[c.Path] = *c.Before
				}
				if c.Parent != nil {
					parent := nodes[zk.Parent(c.Path)]
					parent.SetCounters(c.Parent.Before)
					nodes[zk.Parent(c.Path)] = parent
				}
			}
		}
		step.before.equal(l.t, "rewound", nodes, isQuotaStats)
	}
}

// drawRevival is a write of an undo whose guard holds most of the time.
func (l *timeline) drawRevival(t *rapid.T) change.Revival {
	w := change.Revival{
		Action: rapid.SampledFrom([]change.Action{1, 1, 1, 2, 3, 4, 5}).Draw(t, "action"), Path: genCovered.Draw(t, "path"),
		Data: genData.Draw(t, "data"), ACL: genACL.Draw(t, "acl"), Kind: change.Kind(rapid.IntRange(1, 4).Draw(t, "kind")), TTLMs: 5,
		Version: rapid.Int32Range(0, 3).Draw(t, "version"), Aversion: rapid.Int32Range(0, 1).Draw(t, "aversion"),
		Ctime: rapid.Int64Range(1, 9).Draw(t, "ctime"), Sequence: rapid.Int32Range(0, 50).Draw(t, "sequence"),
	}
	stat, _ := l.tree.Exists(w.Path, []zk.ID{{Scheme: "super"}})
	if w.Guard = stat.Mzxid; w.Action == change.ActionSetACL {
		w.Guard = stat.Czxid
	}
	return w
}

func (l *timeline) drawWorkload(t *rapid.T) {
	l.apply(&tree.Command{Kind: tree.KindLevel, Level: tree.MaxLevel})
	for _, c := range quotaSetup(1, rapid.MapOfN(genQuotaOn, genLimits, 0, 3).Draw(t, "quotas")) {
		l.apply(&tree.Command{Kind: tree.KindCreateSession, Session: 1, Timeout: 4000})
		l.apply(c)
	}
	for range rapid.IntRange(30, 80).Draw(t, "steps") {
		c := &tree.Command{}
		switch n := rapid.IntRange(0, 19).Draw(t, "step"); {
		case n < 7:
			c = genQuotaCommand.Draw(t, "command")
		case n < 13:
			if c = genCommand.Draw(t, "command"); c.Session < 0 { // ZooKeeper's format reads that owner as a container
				continue
			}
		case n < 16:
			c.Kind, c.Revivals = tree.KindRevive, rapid.SliceOfN(rapid.Custom(l.drawRevival), 1, 5).Draw(t, "revivals")
		case n < 17:
			c.Kind, c.Term = tree.KindReap, 1
			for _, path := range l.tree.Reapable(l.env.TimeMs, 5) {
				c.Ops = append(c.Ops, tree.Op{Code: zk.OpDeleteContainer, Path: path})
			}
		case n < 18:
			c.Kind, c.Term, c.Sessions = tree.KindExpire, 1, []int64{rapid.Int64Range(1, 2).Draw(t, "session")}
		default:
			c.Kind, c.Session, c.Timeout = tree.KindCreateSession, rapid.Int64Range(1, 2).Draw(t, "session"), 4000
		}
		l.apply(c)
	}
}

var historySeeds = flag.Int("history.seeds", 60, "workloads of TestHistoryLeadsBothWays")

// TestHistoryLeadsBothWays: after every command, the after-images from the start and the before-images from the end both
// give the real nodes. Every fourth workload has an excluded subtree, which cannot be rewound.
func TestHistoryLeadsBothWays(t *testing.T) {
	seen := map[string]int{}
	for seed := range *historySeeds {
		l := newTimeline(seeded{t, seed})
		if seed%4 == 3 {
			l.recorder.Exclude = []string{"/a/b", "/c"}
		}
		rapid.Custom(func(t *rapid.T) bool { l.drawWorkload(t); return true }).Example(seed)
		if l.recorder.Exclude == nil {
			l.rewind()
		}
		seen["excluded"] += len(l.forward.Excluded())
		for _, step := range l.steps {
			for _, tx := range step.transactions {
				for _, c := range tx.Changes {
					seen[tx.Cause.String()+" "+c.Op.String()]++
				}
			}
		}
	}
	for _, want := range []string{
		"client create", "client delete", "client setData", "client setACL", "close delete", "expiry delete", "reap delete",
		"undo create", "undo delete", "undo setData", "undo setACL", "undo setSequence", "excluded",
	} {
		if seen[want] == 0 {
			t.Errorf("no workload had %q: %v", want, seen)
		}
	}
}

// seeded names the seed of a failure.
type seeded struct {
	t    *testing.T
	seed int
}

func (s seeded) Fatal(args ...any) { s.t.Fatalf("seed %d: %s", s.seed, fmt.Sprint(args...)) }

// TestImportedHistoryLeadsBothWays is the same for transactions of a ZooKeeper that is followed.
func TestImportedHistoryLeadsBothWays(t *testing.T) {
	for seed := range *historySeeds / 3 {
		k := newKeeper(t, uint64(seed))
		k.dumps = true
		for range 20 {
			k.step()
		}
		first := tree.New(tree.Options{})
		im := first.Import(k.tree.LastZxid())
		k.snapshotNow(im)
		sum, err := im.Settle()
		if err != nil {
			t.Fatal(err)
		}
		l, state := newTimeline(seeded{t, seed}), snapshot(t, first.View())
		l.record(&tree.Command{Kind: tree.KindLevel, Level: tree.MaxLevel})
		l.record(&tree.Command{Kind: tree.KindStage, Stage: 1, Data: state})
		reset := l.record(&tree.Command{Kind: tree.KindFollow, Term: 1, Stage: 1, Offset: uint64(len(state)), Epoch: 1, Sum: sum, Source: "zk1:2181"})
		if _, ok := errors.AsType[*change.ResetError](l.forward.Apply(&reset[0])); !ok {
			t.Fatal("rolled forward across a reset")
		}
		l.backUp()
		for range 50 {
			from := len(k.log)
			for k.step(); from < len(k.log); from++ {
				for i, op := range k.log[from].Ops {
					if op.Type == zk.OpSetACL && op.Path == "" { // ZooKeeper logs only valid paths
						k.log[from].Ops[i].Path = zk.Root
					}
				}
				l.apply(&tree.Command{Kind: tree.KindImport, Txn: &k.log[from]})
			}
		}
		if f, _ := l.tree.Following(); f.Wrong != 0 || l.tree.LastZxid() != k.tree.LastZxid() {
			t.Fatalf("seed %d: the tree has not followed: %+v", seed, f)
		}
		l.rewind()
	}
}

func TestForwardNoticesWhatIsMissing(t *testing.T) {
	write := func(code zk.OpCode, path, data string) *tree.Command {
		return &tree.Command{Kind: tree.KindWrite, Local: true, Session: 1, Ops: []tree.Op{{Code: code, Path: path, Data: []byte(data), ACL: zk.OpenACL(), Version: -1}}}
	}
	for _, c := range []struct {
		missed, next   *tree.Command
		compare, apply string
	}{
		{write(zk.OpSetData, "/a", "1"), write(zk.OpSetData, "/a", "2"), `the data of "/a" differs`, "the node's data is not"},
		{write(zk.OpSetACL, "/a", ""), write(zk.OpDelete, "/a", ""), `the stat of "/a" differs`, "the node's stat is not"},
		{write(zk.OpCreate, "/b", ""), write(zk.OpCreate, "/c", ""), `the sequence counter of "/" differs`, "the parent's counters"},
		{write(zk.OpCreate, "/b", ""), write(zk.OpDelete, "/b", ""), `"/" differs`, "does not exist"},
		{write(zk.OpDelete, "/a", ""), write(zk.OpCreate, "/a", ""), `the stat of "/" differs`, "the node exists"},
	} {
		l := newTimeline(t)
		l.apply(write(zk.OpCreate, "/a", "0"))
		l.record(c.missed)
		if err := l.forward.Compare(l.tree); err == nil || !strings.Contains(err.Error(), c.compare) {
			t.Errorf("Compare: %v, want %q", err, c.compare)
		}
		if err := l.forward.Apply(&l.record(c.next)[0]); err == nil || !strings.Contains(err.Error(), c.apply) {
			t.Errorf("Apply: %v, want %q", err, c.apply)
		}
	}
}
