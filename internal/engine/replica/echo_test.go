package replica

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/raftlog"
)

func (h heartbeat) message(context string) *peer.Message {
	return &peer.Message{Kind: peer.KindRaft, From: h.leader, To: h.follower, Raft: &pb.Message{
		Type: pb.MsgHeartbeat.Enum(), From: new(uint64(h.leader)), To: new(uint64(h.follower)),
		Term: &h.term, Commit: &h.commit, Context: []byte(context),
	}}
}

func (h heartbeat) response(context string) *peer.Message {
	return &peer.Message{Kind: peer.KindRaft, From: h.follower, To: h.leader, Raft: &pb.Message{
		Type: pb.MsgHeartbeatResp.Enum(), From: new(uint64(h.follower)), To: new(uint64(h.leader)), Term: &h.term, Context: []byte(context),
	}}
}

// echoRound is a round of a follower's loop.
type echoRound struct {
	work       batchOfEvents
	response   *peer.Message
	leadership node.Leadership
}

var testHeartbeat = heartbeat{leader: 1, follower: 2, term: 5, commit: 9}

// echoAfter is an echo after a round in which the node answered testHeartbeat, but for what change does.
func echoAfter(change func(*echoRound)) *echo {
	r := echoRound{response: testHeartbeat.response("a"), leadership: node.Leadership{Leader: 1, Term: 5}}
	r.work.messages = []*peer.Message{testHeartbeat.message("a")}
	change(&r)
	e := &echo{}
	if r.response != nil {
		e.sent(r.response)
	}
	e.arm(&r.work, func() node.Leadership { return r.leadership })
	return e
}

func TestEchoRepeatsOnlyTheSameHeartbeat(t *testing.T) {
	e := echoAfter(func(*echoRound) {})
	got, want := e.answer(testHeartbeat.message("b")), testHeartbeat.response("b")
	if got == nil || got.From != want.From || got.To != want.To || !proto.Equal(got.Raft, want.Raft) {
		t.Fatalf("the response is %v, want %v", got, want)
	}
	for name, change := range map[string]func(*peer.Message){
		"another leader":       func(m *peer.Message) { m.From, *m.Raft.From = 3, 3 },
		"another incarnation":  func(m *peer.Message) { m.To, *m.Raft.To = 4, 4 },
		"contradicting ids":    func(m *peer.Message) { *m.Raft.From = 3 },
		"an earlier term":      func(m *peer.Message) { *m.Raft.Term-- },
		"a later term":         func(m *peer.Message) { *m.Raft.Term++ },
		"a later commit index": func(m *peer.Message) { *m.Raft.Commit++ },
		"no read":              func(m *peer.Message) { m.Raft.Context = nil },
		"an append":            func(m *peer.Message) { m.Raft.Type = pb.MsgApp.Enum() },
	} {
		m := testHeartbeat.message("b")
		if change(m); e.answer(m) != nil {
			t.Errorf("a message with %s is answered", name)
		}
	}
	if e.disarm(); e.answer(testHeartbeat.message("b")) != nil {
		t.Error("a heartbeat is answered after disarm")
	}
}

func TestEchoNeedsAnUneventfulRound(t *testing.T) {
	vote := &peer.Message{Kind: peer.KindRaft, From: 3, To: 2, Raft: &pb.Message{Type: pb.MsgVote.Enum(), Term: new(uint64(6))}}
	for name, change := range map[string]func(*echoRound){
		"no response":     func(r *echoRound) { r.response = nil },
		"another message": func(r *echoRound) { r.work.messages = append(r.work.messages, vote) },
		"a write":         func(r *echoRound) { r.work.persisted = []*raftlog.Record{{}} },
		"a call":          func(r *echoRound) { r.work.calls = []call{{}} },
		"a later term":    func(r *echoRound) { r.leadership.Term++ },
		"no leader":       func(r *echoRound) { r.leadership.Leader = 0 },
	} {
		if echoAfter(change).answer(testHeartbeat.message("b")) != nil {
			t.Errorf("a heartbeat is answered after a round with %s", name)
		}
	}
}

func (e *echo) isArmed() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.repeat != heartbeat{}
}

// Reads arm a follower's echo, but never while its loop works, in which it might vote, or after it has stopped.
func TestEchoOnlyWhileTheLoopIsIdle(t *testing.T) {
	servers := ensemble(t, 3)
	ctx := within(t)
	armed := func() *Replica {
		for {
			if err := leaderOf(t, servers...).r.Sync(ctx); err != nil {
				t.Fatal("no follower's echo was armed:", err)
			}
			for _, s := range servers {
				if s.r.echo.isArmed() {
					return s.r
				}
			}
		}
	}
	for range 20 {
		r := armed()
		if armed, err := ask(ctx, r, r.echo.isArmed); armed || err != nil {
			t.Fatalf("within the loop: armed is %v, error %v", armed, err)
		}
	}
	r := armed()
	if r.Close(); r.echo.isArmed() {
		t.Error("a closed replica's echo is armed")
	}
}
