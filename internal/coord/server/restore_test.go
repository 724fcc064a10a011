package server

import (
	"bytes"
	"slices"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// snapshotOf is the state of members[i].
func (e *ensemble) snapshotOf(i int) []byte {
	e.quiet()
	v, done := e.members[i].server.TakeView()
	defer done()
	var b bytes.Buffer
	if _, err := v.WriteTo(&b); err != nil {
		e.t.Fatal(err)
	}
	return b.Bytes()
}

// restore makes a snapshot the state of all, by commands that members[i] proposes.
func (e *ensemble) restore(i int, snapshot []byte) {
	stage, at := uint64(7), uint64(0)
	for part := range slices.Chunk(snapshot, 64<<10) {
		e.propose(i, &tree.Command{Kind: tree.KindStage, Stage: stage, Offset: at, Data: part})
		at += uint64(len(part))
	}
	e.propose(i, &tree.Command{Kind: tree.KindRestore, Stage: stage, Offset: at})
	e.quiet()
}

func (e *ensemble) propose(i int, c *tree.Command) {
	if err := e.members[i].Propose(c.Append(nil), nil); err != nil {
		e.t.Fatal(err)
	}
}

// back opens a client's session again on members[i]; nil if it is no more.
func (e *ensemble) back(i int, c *rawClient) *rawClient {
	again := newClient(e.t, e.dial(i))
	again.session, again.passwd = c.session, c.passwd
	if r := again.handshake(&wire.ConnectRequest{TimeOut: 10_000, LastZxidSeen: int64(e.members[i].server.zxid.Load()), SessionID: c.session, Passwd: c.passwd}); r.SessionID != c.session {
		return nil
	}
	return again
}

// TestStateReplaced: the state of all servers becomes that of the snapshot, whichever of them gets it. All clients have
// to come back; a session that has the same ephemeral nodes in both states goes on, and its watches tell what they
// could not see.
func TestStateReplaced(t *testing.T) {
	e := newEnsemble(t, 3, nil)
	keeps, loses := e.client(0), e.client(1)
	keeps.create("/a", "then", zk.ModePersistent)
	keeps.create("/mine", "", zk.ModeEphemeral)
	b := e.snapshotOf(1)
	keeps.must(zk.OpSetData, &wire.Op{Type: zk.OpSetData, Path: "/a", Data: []byte("now"), Version: -1})
	loses.create("/lock", "", zk.ModeEphemeral)
	e.quiet()
	before := e.members[0].server.zxid.Load()

	e.restore(2, b)
	if now := e.members[0].server.zxid.Load(); now != before+1 {
		t.Errorf("zxid %d after %d: what clients have seen has to stay behind them", now, before)
	}
	for i, m := range e.members {
		if m.server.Tree.Digest() != e.members[0].server.Tree.Digest() {
			t.Errorf("server %d has another state", i+1)
		}
	}
	keeps.ended()
	loses.ended()
	if e.back(0, loses) != nil {
		t.Error("a session goes on that has lost its lock")
	}
	again := e.back(1, keeps)
	if again == nil {
		t.Fatal("a session is gone that has lost nothing")
	}
	if data, _, _ := again.get("/a", false); data != "then" {
		t.Errorf("/a is %q", data)
	}
	again.must(zk.OpSetWatches, &wire.SetWatches{RelativeZxid: before, DataWatches: []string{"/a"}})
	if want := "NodeDataChanged /a @-1"; len(again.events) != 1 || again.events[0] != want {
		t.Errorf("events %v: whoever has read \"now\" would not hear of \"then\"", again.events)
	}
	again.create("/after", "", zk.ModePersistent)
}

// TestRestoreEndsLocalSessions: no server but their own knows them, and they have seen another history.
func TestRestoreEndsLocalSessions(t *testing.T) {
	e := newEnsemble(t, 2, func(c *Config) { c.LocalSessions = true })
	c := e.client(0)
	b := e.snapshotOf(0)
	e.restore(1, b)
	c.ended()
	if e.back(0, c) != nil {
		t.Error("the local session goes on")
	}
}
