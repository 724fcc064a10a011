package tree_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// recordedLines describes each recorded change in a line.
func recordedLines(t *testing.T, records []byte) (lines []string) {
	t.Helper()
	for len(records) > 0 {
		r, rest, err := changelog.Next(records)
		if err != nil {
			t.Fatal(err)
		}
		txn, err := r.Decode(nil)
		if err != nil {
			t.Fatal(err)
		}
		line := fmt.Sprintf("%d %v %v", txn.Zxid, txn.Cause, txn.Author)
		for _, c := range txn.Changes {
			line += fmt.Sprintf(" %v %s", c.Op, c.Path)
		}
		lines, records = append(lines, line), rest
	}
	return lines
}

func TestRecordsNameCausesAndAuthors(t *testing.T) {
	recorder := &tree.Recorder{Exclude: []string{"/vault"}}
	r := &replicas{t: t, trees: [2]*tree.Tree{tree.New(tree.Options{Recorder: recorder}), tree.New(tree.Options{})}}
	auth := []zk.ID{{Scheme: "ip", ID: "10.0.0.7"}, {Scheme: "digest", ID: "alice:HASH"}, {Scheme: tree.SchemeSuper}}
	create := func(path, data string, mode zk.CreateMode) tree.Op {
		return tree.Op{Code: zk.OpCreate, Path: path, Data: []byte(data), ACL: zk.OpenACL(), Mode: mode}
	}
	multi := func(session int64, ops ...tree.Op) {
		r.apply(1, tree.Command{Kind: tree.KindMulti, Session: session, Auth: auth, Ops: ops})
	}
	r.apply(1, tree.Command{Kind: tree.KindCreateSession, Session: 8})
	r.apply(1, tree.Command{Kind: tree.KindCreateSession, Session: 9})
	multi(8, create("/vault", "SECRET", zk.ModePersistent), create("/vault/a", "SECRET", zk.ModeEphemeral), create("/vaults", "public", zk.ModeEphemeral))
	multi(9, create("/failed", "", zk.ModePersistent), create("/vault", "", zk.ModePersistent))
	multi(9, create("/n", "", zk.ModeEphemeralSequential))
	r.apply(1, tree.Command{Kind: tree.KindConfig, Ops: []tree.Op{{Code: zk.OpSetData, Data: []byte("members")}}})
	r.apply(1, tree.Command{Kind: tree.KindExpire, Sessions: []int64{8, 9}})
	var snapshot bytes.Buffer
	if _, err := tree.New(tree.Options{}).View().WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	r.apply(1, tree.Command{Kind: tree.KindStage, Stage: 1, Data: snapshot.Bytes()})
	r.apply(1, tree.Command{Kind: tree.KindRestore, Stage: 1, Offset: uint64(snapshot.Len())})

	records := recorder.Take().Records
	want := []string{
		"3 client {8 10.0.0.7 [digest:alice] false} create /vault create /vault/a create /vaults",
		"5 client {9 10.0.0.7 [digest:alice] false} create /n0000000002",
		"6 expiry {8  [] false} delete /vault/a delete /vaults",
		"7 expiry {9  [] false} delete /n0000000002",
		"8 reset {0  [] false}",
	}
	if diff := cmp.Diff(want, recordedLines(t, records)); diff != "" {
		t.Error(diff)
	}
	if bytes.Contains(records, []byte("SECRET")) || bytes.Contains(records, []byte("HASH")) || !bytes.Contains(records, []byte("public")) {
		t.Errorf("the records must have values, except excluded ones, and no password hash: %q", records)
	}
}

func BenchmarkRecord(b *testing.B) {
	for _, on := range []bool{false, true} {
		b.Run(fmt.Sprint("on=", on), func(b *testing.B) {
			recorder := &tree.Recorder{Paused: !on}
			x, res := tree.New(tree.Options{Recorder: recorder}), new(tree.Result)
			c := &tree.Command{Kind: tree.KindWrite, Session: 1, Local: true, Auth: []zk.ID{{Scheme: "ip", ID: "10.0.0.7"}}}
			c.Ops = []tree.Op{{Code: zk.OpCreate, Path: "/node", Data: make([]byte, 100), ACL: zk.OpenACL(), Version: -1}}
			for b.Loop() {
				x.Apply(tree.Env{}, c, res)
				c.Ops[0].Code = zk.OpSetData
				c.Ops[0].Data[0]++
				recorder.Take()
			}
		})
	}
}
