package replica

import (
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// echo lets a follower confirm its leader for a linearizable read without waking the loop.
//
// For each read the leader sends a heartbeat with a new context, and the follower returns that context. If the node has
// just answered such a heartbeat and has had no input since, not even a tick, it would answer the same heartbeat with
// another context alike, and stay as it is. So the connection's reader answers in its place. The loop ends that before it
// gives the node any input: a follower that has moved to a higher term never confirms the old one. No clock is involved.
type echo struct {
	// Owned by the loop.
	answered heartbeat // whom the node confirmed in this round, and in which term; commit is not used
	armed    bool      // repeat is not zero

	mu     sync.Mutex
	repeat heartbeat // what may be answered; guarded by mu
}

// heartbeat is all that a read's heartbeat says but its context. The zero value is none.
type heartbeat struct {
	leader, follower member.ID
	term, commit     uint64
}

// heartbeatOf is zero unless m is a heartbeat for a read.
func heartbeatOf(m *peer.Message) heartbeat {
	r := m.Raft
	if m.Kind != peer.KindRaft || r.GetType() != pb.MsgHeartbeat || len(r.GetContext()) == 0 ||
		r.GetFrom() != uint64(m.From) || r.GetTo() != uint64(m.To) {
		return heartbeat{}
	}
	return heartbeat{leader: m.From, follower: m.To, term: r.GetTerm(), commit: r.GetCommit()}
}

// disarm is called by the loop before it touches the node, and when it ends.
func (e *echo) disarm() {
	e.answered = heartbeat{}
	if e.armed {
		e.set(heartbeat{})
	}
}

// sent takes note of a message of the node.
func (e *echo) sent(m *peer.Message) {
	if m.Kind == peer.KindRaft && m.Raft.GetType() == pb.MsgHeartbeatResp {
		e.answered = heartbeat{leader: m.To, follower: m.From, term: m.Raft.GetTerm()}
	}
}

// arm is called by the loop after a round. It does nothing unless the round's events were only copies of one heartbeat
// for reads, the node has answered it, and it still follows that leader.
func (e *echo) arm(work *batchOfEvents, leadership func() node.Leadership) {
	if e.answered == (heartbeat{}) || len(work.messages) == 0 || len(work.persisted) > 0 || len(work.calls) > 0 {
		return
	}
	h := e.answered
	h.commit = work.messages[0].Raft.GetCommit()
	for _, m := range work.messages {
		if heartbeatOf(m) != h {
			return
		}
	}
	if l := leadership(); l.Leader == h.leader && l.Term == h.term {
		e.set(h)
	}
}

func (e *echo) set(h heartbeat) {
	e.armed = h != heartbeat{}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.repeat = h
}

// answer returns the node's response to m, or nil if m has to go to the loop. Any goroutine may call it.
func (e *echo) answer(m *peer.Message) *peer.Message {
	h := heartbeatOf(m)
	if h == (heartbeat{}) {
		return nil
	}
	e.mu.Lock()
	same := h == e.repeat
	e.mu.Unlock()
	if !same {
		return nil
	}
	r := m.Raft
	return &peer.Message{Kind: peer.KindRaft, From: m.To, To: m.From, Raft: &pb.Message{
		Type: pb.MsgHeartbeatResp.Enum(), From: r.To, To: r.From, Term: r.Term, Context: r.Context,
	}}
}
