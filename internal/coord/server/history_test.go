package server

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/zk"
)

// recorded is one start of a server whose log the test supplies.
type recorded struct {
	t *testing.T
	*Server
	journal *journal.Journal
	beginMs int64 // the time of entry 0
}

func startRecorded(t *testing.T, dir string, begin time.Time) *recorded {
	t.Helper()
	return startRecordedUnder(t, dir, begin, nil)
}

func startRecordedUnder(t *testing.T, dir string, begin time.Time, limit admission.MemoryLimit) *recorded {
	t.Helper()
	j, err := journal.Open(journal.Options{Dir: dir, Manual: true, MinFree: -1})
	if err != nil {
		t.Fatal(err)
	}
	s, err := New(Config{Journal: j, Memory: limit, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	j.Identify("one")
	r := &recorded{t, s, j, begin.UnixMilli()}
	t.Cleanup(r.stop)
	return r
}

func (r *recorded) stop() {
	if err := errors.Join(r.Close(), r.journal.Close()); err != nil {
		r.t.Error(err)
	}
}

// create applies entries from an index on, each of which creates a node.
func (r *recorded) create(index int, names ...string) {
	for i, name := range names {
		cmd := tree.Command{Kind: tree.KindWrite, Session: 1, Local: true, Ops: []tree.Op{{Code: zk.OpCreate, Path: "/" + name, ACL: zk.OpenACL()}}}
		r.BeginBatch()
		r.Apply(replica.Command{Index: uint64(index + i), TimeMs: r.beginMs + int64(index+i), Data: cmd.Append(nil)})
		r.EndBatch()
		if err := r.journal.Sync(); err != nil {
			r.t.Fatal(err)
		}
	}
}

// expect compares the history after a zxid; "gap" stands for a GapError.
func (r *recorded) expect(after int64, want string) {
	r.t.Helper()
	page, err := r.journal.Read(r.t.Context(), after, 0, change.Filter{Path: "/", Scope: change.ScopeSubtree})
	got := ""
	for _, txn := range page.Transactions {
		got += fmt.Sprint(txn.Zxid, txn.Changes[0].Path, " ")
	}
	if _, gap := errors.AsType[*change.GapError](err); gap {
		got, err = "gap", nil
	}
	if got != want || err != nil {
		r.t.Errorf("after %d: %q, %v; want %q", after, got, err, want)
	}
}

// Large values are not copied into the records, and the journal stores each once.
func TestHistoryOfLargeValues(t *testing.T) {
	const size = 100_000
	dir, values := t.TempDir(), make([][]byte, 6)
	for i := range values {
		values[i] = make([]byte, size)
		rand.NewChaCha8([32]byte{byte(i)}).Read(values[i])
	}
	set := func(i int, version int32) tree.Op {
		return tree.Op{Code: zk.OpSetData, Path: "/a", Data: values[i], Version: version}
	}
	r := startRecorded(t, dir, time.Now())
	for i, ops := range [][]tree.Op{
		{{Code: zk.OpCreate, Path: "/a", Data: values[0], ACL: zk.OpenACL()}},
		{set(1, -1), set(2, -1)},
		{set(5, -1), set(5, 99)}, // fails
		{set(3, -1)},
		{set(4, -1), {Code: zk.OpDelete, Path: "/a", Version: -1}},
	} {
		cmd := tree.Command{Kind: tree.KindMulti, Session: 1, Local: true, Ops: ops}
		r.BeginBatch()
		r.Apply(replica.Command{Index: uint64(i + 1), TimeMs: r.beginMs, Data: cmd.Append(nil)})
		r.EndBatch()
	}
	for _, where := range []string{"in memory", "on disk"} {
		page, err := r.journal.Read(t.Context(), 0, 0, change.Filter{Path: "/a"})
		number := func(n *change.Node) int {
			return slices.IndexFunc(values, func(v []byte) bool { return n != nil && bytes.Equal(v, n.Data) })
		}
		got := ""
		for _, txn := range page.Transactions {
			for _, c := range txn.Changes {
				got += fmt.Sprintf("%d>%d ", number(c.Before), number(c.After))
			}
		}
		if want := "-1>0 0>1 1>2 2>3 3>4 4>-1 "; got != want || err != nil {
			t.Errorf("%s: %q, %v; want %q", where, got, err, want)
		}
		if err := r.journal.Sync(); err != nil {
			t.Fatal(err)
		}
	}
	if stored := r.journal.Stats().Bytes; stored/size != 5 {
		t.Errorf("five values of %d bytes take %d", size, stored)
	}
}

func TestHistoryAcrossRestarts(t *testing.T) {
	begin := time.Now().Add(-time.Minute)
	for name, c := range map[string]struct {
		restart func(*recorded)
		want    string
	}{
		"the log is replayed": {func(r *recorded) { r.create(1, "a", "b", "c", "d") }, "1/a 2/b 3/c 4/d "},
		"the log has another tail": {func(r *recorded) {
			r.create(1, "a", "b")
			r.beginMs += 1000
			r.create(3, "x")
		}, "1/a 2/b 3/x "},
		"the log is shorter": {func(r *recorded) {
			r.create(1, "a", "b")
			r.history.Recording.CaughtUp()
		}, "1/a 2/b "},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			first := startRecorded(t, dir, begin)
			first.create(1, "a", "b", "c")
			first.stop()
			second := startRecorded(t, dir, begin)
			if second.history.Recording.IsReadable() {
				t.Error("the journal can be read before the tree has the ACLs that protect it")
			}
			c.restart(second)
			second.expect(0, c.want)
		})
	}
}

func TestSnapshotInstallLeavesAGap(t *testing.T) {
	begin := time.Now().Add(-time.Minute)
	leader, lagging := startRecorded(t, t.TempDir(), begin), startRecorded(t, t.TempDir(), begin)
	leader.create(1, "a", "b", "c")
	lagging.create(1, "a")
	view, err := leader.View()
	if err != nil {
		t.Fatal(err)
	}
	defer view.Close()
	var snapshot bytes.Buffer
	if _, err := view.WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	if err := lagging.Restore(&snapshot); err != nil {
		t.Fatal(err)
	}
	lagging.create(4, "d")
	lagging.expect(1, "gap")
	lagging.expect(3, "4/d ")
}

// Recording a deletion copies the value, for which a server near its memory limit has no room.
func TestLargeDeletionLeavesAGapUnderAMemoryLimit(t *testing.T) {
	r, index := startRecordedUnder(t, t.TempDir(), time.Now().Add(-time.Minute), new(smallLimit)), uint64(0)
	apply := func(ops ...tree.Op) {
		index++
		cmd := tree.Command{Kind: tree.KindMulti, Session: 1, Local: true, Ops: ops}
		r.BeginBatch()
		r.Apply(replica.Command{Index: index, TimeMs: r.beginMs + int64(index), Data: cmd.Append(nil)})
		r.EndBatch()
		r.journal.Step()
	}
	const values = 70
	var deletes []tree.Op
	for i := range values {
		apply(tree.Op{Code: zk.OpCreate, Path: fmt.Sprint("/", i), Data: make([]byte, 1<<20), ACL: zk.OpenACL()})
		deletes = append(deletes, tree.Op{Code: zk.OpDelete, Path: fmt.Sprint("/", i), Version: -1})
	}
	apply(deletes[20:]...)
	apply(deletes[5:20]...) // the heap has room for these, but the journal's queue has not
	apply(deletes[:5]...)
	r.expect(values, "gap")
	r.expect(values+1, "gap")
	r.expect(values+2, fmt.Sprint(values+3, "/0 "))
}
