package treerecovery

import (
	"bytes"
	"log/slog"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/zk"
)

const (
	oldVoters   = "server.1=zk1:2888:3888:participant;0.0.0.0:2181"
	newVoters   = "server.11=new1:2888:3888:participant;0.0.0.0:2181"
	testSession = 7
)

// following returns the commands by which a server begins to follow a ZooKeeper whose transaction 1 opens a session.
func following(t *testing.T, term uint64) []tree.Command {
	t.Helper()
	theirs := tree.New(tree.Options{})
	im := theirs.Import(0)
	if err := tree.New(tree.Options{}).Foreign(im); err != nil {
		t.Fatal(err)
	}
	sum, err := im.Settle()
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if _, err := theirs.View().WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	return []tree.Command{
		{Kind: tree.KindLevel, Level: tree.MaxLevel},
		{Kind: tree.KindStage, Stage: 1, Data: b.Bytes()},
		{Kind: tree.KindFollow, Term: term, Stage: 1, Offset: uint64(b.Len()), Epoch: 1, Sum: sum, Source: oldVoters},
		{Kind: tree.KindImport, Txn: &tree.Txn{Type: zk.OpCreateSession, Zxid: 1, Session: testSession, Timeout: 5000}},
	}
}

// proposed is the command that keeps a transaction of ZooKeeper's until it is known to be committed.
func proposed(x tree.Txn) tree.Command {
	c := tree.Command{Kind: tree.KindImport, Txn: &x}
	return tree.Command{Kind: tree.KindPropose, Offset: uint64(x.Zxid - 1), Data: c.Append(nil)}
}

// runningServer is a replayer whose snapshots begin no new history.
type runningServer struct{ replayer }

func (s *runningServer) View() (replica.View, error) { return s.tree.View(), nil }

// afterCutover reads the directory of a server whose log has a cutover.
func afterCutover(t *testing.T, cutover func(term uint64) []tree.Command) *tree.Tree {
	t.Helper()
	dir := t.TempDir()
	r, err := replica.Start(replica.Config{Dir: dir, ServerID: 1, Logger: slog.New(slog.DiscardHandler)}, &runningServer{replayer{tree: tree.New(tree.Options{}), ours: true}})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	term := (<-r.Terms()).Number
	for _, c := range append(following(t, term), cutover(term)...) {
		if _, err := r.Do(t.Context(), c.Append(nil)); err != nil {
			t.Fatal(err)
		}
	}
	r.Close()
	state, err := ReadData(dir, tree.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return state
}

// A cutover applies the writes that were in flight. They are not in the log a second time.
func TestReadDataHasTheWritesOfACutover(t *testing.T) {
	create := []tree.Op{{Code: zk.OpCreate, Path: "/pending", ACL: zk.OpenACL()}}
	for name, cutover := range map[string]func(term uint64) []tree.Command{
		"by stopping": func(term uint64) []tree.Command {
			return []tree.Command{
				{Kind: tree.KindAttachSession, Session: testSession, Passwd: tree.ForeignPassword(testSession)},
				{Kind: tree.KindAnswer, Offset: 1},
				{Kind: tree.KindWrite, Session: testSession, Ops: create},
				{Kind: tree.KindLead, Term: term, Epoch: 1},
			}
		},
		"by reconfig": func(term uint64) []tree.Command {
			return []tree.Command{
				{Kind: tree.KindJoin, Term: term, Offset: 1},
				proposed(tree.Txn{Type: zk.OpCreate, Zxid: 2, Session: testSession, Ops: []tree.TxnOp{{Type: zk.OpCreate, Path: "/pending", ACL: zk.OpenACL(), ParentCversion: 1}}}),
				proposed(tree.Txn{Type: zk.OpReconfig, Zxid: 3, Session: testSession, Ops: []tree.TxnOp{{Type: zk.OpReconfig, Path: "/zookeeper/config", Data: []byte(newVoters)}}}),
				{Kind: tree.KindElect, Offset: 3},
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			if _, _, code := afterCutover(t, cutover).Get("/pending", nil); code != zk.OK {
				t.Errorf("the write that was under way: %v", code)
			}
		})
	}
}
