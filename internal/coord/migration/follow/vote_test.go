package follow

import (
	"bytes"
	"net"
	"testing"
	"time"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// oneRound is an ensemble that applies proposals at once, and is closed when somebody waits.
type oneRound struct {
	Ensemble
	t *tree.Tree
}

func (e oneRound) Read(do func(*tree.Tree))      { do(e.t) }
func (oneRound) Wait(Signal, time.Duration) bool { return false }
func (oneRound) Notify(Signal)                   {}
func (oneRound) Now() time.Time                  { return time.Time{} }

func (e oneRound) Propose(command []byte, _ func(zk.Code, error)) error {
	var c tree.Command
	err := c.Decode(command)
	e.t.Apply(tree.Env{}, &c, new(tree.Result))
	return err
}

// joiningAt returns a tree at zxid that is joining a ZooKeeper, whose leader it last saw in epoch.
func joiningAt(t *testing.T, zxid, epoch int64) *tree.Tree {
	snapshot, x := tree.New(tree.Options{}), tree.New(tree.Options{})
	im := snapshot.Import(zxid)
	if err := im.Node(&tree.Foreign{Path: "", ACL: zk.OpenACL()}); err != nil {
		t.Fatal(err)
	}
	sum, err := im.Settle()
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if _, err := snapshot.View().WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	for _, c := range []tree.Command{
		{Kind: tree.KindLevel, Level: tree.BaseLevel},
		{Kind: tree.KindStage, Stage: 1, Data: b.Bytes()},
		{Kind: tree.KindFollow, Stage: 1, Offset: uint64(b.Len()), Epoch: epoch, Sum: sum, Source: "server.1=zk1:2888:3888"},
		{Kind: tree.KindJoin, Offset: 1},
	} {
		var r tree.Result
		if x.Apply(tree.Env{}, &c, &r); r.Code != zk.OK {
			t.Fatalf("command of kind %d: %v", c.Kind, r.Code)
		}
	}
	return x
}

func TestVoterLeavesNoGapBeforeAnEpoch(t *testing.T) {
	const first = 2<<32 + 1
	for _, c := range []struct {
		zxid, epoch, after int64
		logged             bool
	}{
		{1<<32 + 9, 1, 1<<32 + 9, true},
		{1<<32 + 1, 1, 1<<32 + 9, false},
		{1<<32 + 9, 2, 2 << 32, true},
		{1<<32 + 1, 1, 2 << 32, false},
	} {
		e := oneRound{t: joiningAt(t, c.zxid, c.epoch)}
		one := tree.Command{Kind: tree.KindImport, Txn: &tree.Txn{Zxid: first, Type: zk.OpCloseSession}}
		command := tree.Command{Kind: tree.KindPropose, Offset: uint64(c.after), Data: one.Append(nil)}
		v := voter{f: New(Options{}, e), e: e, pending: []pendingAck{{zxid: first, after: c.after, command: command.Append(nil)}}}
		v.send()
		if s, _ := e.t.Following(); (s.Proposed == first) != c.logged {
			t.Errorf("at %#x in epoch %d, after %#x: proposed is %#x", c.zxid, c.epoch, c.after, s.Proposed)
		}
	}
}

// anyPeer is a connection that only has an address.
type anyPeer struct{ net.Conn }

func (anyPeer) RemoteAddr() net.Addr { return &net.TCPAddr{} }

// ZooKeeper pings a follower during its sync, but accepts only the ACK of NEWLEADER as its next packet.
func TestVoterAnswersNoPingBeforeItIsUpToDate(t *testing.T) {
	const epoch = 1 << 32
	v := voter{f: New(Options{}, oneRound{}), e: oneRound{}, nc: anyPeer{}}
	for _, kind := range []zab.Kind{zab.KindNewLeader, zab.KindPing, zab.KindUpToDate, zab.KindPing} {
		if err := v.receive(&zab.Packet{Kind: kind, Zxid: epoch}); err != nil {
			t.Fatal(err)
		}
	}
	want := (&zab.Packet{Kind: zab.KindAck, Zxid: epoch}).Append(nil)
	want = (&zab.Packet{Kind: zab.KindPing, Zxid: epoch, Data: []byte{}}).Append(want)
	if !bytes.Equal(v.out, want) || len(v.pending) != 1 || v.pending[0].ack != epoch {
		t.Errorf("sent %x, want %x; pending: %v", v.out, want, v.pending)
	}
}
