package node

import (
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// rafts takes the raft messages of one type off the wire and leaves the rest.
func (c *cluster) rafts(t pb.MessageType) []*pb.Message {
	c.t.Helper()
	var out []*pb.Message
	wire := c.wire
	c.wire = nil
	for _, b := range wire {
		m, err := peer.DecodeMessage(append([]byte(nil), b...))
		if err != nil {
			c.t.Fatal(err)
		}
		if m.Kind == peer.KindRaft && m.Raft.GetType() == t {
			out = append(out, m.Raft)
			continue
		}
		c.wire = append(c.wire, b)
	}
	return out
}

// pass delivers what is on the wire, and no answers.
func (c *cluster) pass() {
	c.t.Helper()
	wire := c.wire
	c.wire = nil
	for _, b := range wire {
		m, err := peer.DecodeMessage(b)
		if err != nil {
			c.t.Fatal(err)
		}
		to := c.member(m.To).node
		to.Deliver(m)
		to.Flush()
	}
}

// A candidate asks for votes only when its own vote is durable. Otherwise it could be elected by the others, lead, lose
// power, and be elected once more in the same term with other entries.
func TestCandidateAsksWhenItsOwnVoteIsDurable(t *testing.T) {
	c := newCluster(t, 3)
	m := c.members[0]
	_ = m.node.raw.Campaign()
	m.node.Flush()
	for _, v := range c.rafts(pb.MsgPreVote) { // the others would grant it
		m.node.Deliver(&peer.Message{Kind: peer.KindRaft, From: member.ID(v.GetTo()), To: m.id, Raft: &pb.Message{
			Type: pb.MsgPreVoteResp.Enum(), From: v.To, To: v.From, Term: v.Term,
		}})
	}
	m.node.Flush()
	if len(m.pending) != 1 || m.pending[0].HardState.GetVote() != m.node.own {
		t.Fatalf("records to be written: %v, want the own vote", m.pending)
	}
	if asked := c.rafts(pb.MsgVote); len(asked) != 0 {
		t.Errorf("%d members are asked for a vote in term %d, which is not durable yet", len(asked), asked[0].GetTerm())
	}
	m.node.Persisted(m.pending[0])
	m.pending = nil
	if asked := c.rafts(pb.MsgVote); len(asked) != 2 {
		t.Errorf("%d members are asked for a vote when it is durable, want 2", len(asked))
	}
}

// A voter with a longer log refuses the candidate, and names a commit index that the candidate has not heard of.
func TestLateRefusalDoesNotEndAnElection(t *testing.T) {
	for _, refusal := range []pb.MessageType{pb.MsgPreVoteResp, pb.MsgVoteResp} {
		c := newCluster(t, 3)
		c.tick(10)
		l := c.leader()
		followers := slices.DeleteFunc(slices.Clone(c.members), func(m *replica) bool { return m == l })
		m, supporter := followers[0], followers[1]
		l.submit("x")
		l.work()
		c.pass()
		m.work()
		m.node.forgetLeader(0)
		_ = m.node.raw.Campaign()
		m.work()
		last, term := m.node.lastEntry(), m.node.term+1
		if m.node.hard.GetCommit() >= last.index {
			t.Fatal("the candidate knows that its last entry is committed")
		}
		answer := func(from *replica, r *pb.Message) {
			r.From, r.To, r.Term = &from.node.own, &m.node.own, &term
			m.node.Deliver(&peer.Message{Kind: peer.KindRaft, From: from.id, To: m.id, Raft: r})
			m.work()
			m.work()
		}
		answer(supporter, &pb.Message{Type: pb.MsgPreVoteResp.Enum()})
		answer(l, &pb.Message{Type: &refusal, Reject: new(true), Commit: &last.index, LogTerm: &last.term})
		answer(supporter, &pb.Message{Type: pb.MsgVoteResp.Enum()})
		if m.node.lead != m.id {
			t.Errorf("after a refusal in a %v, the candidate does not lead with a majority of the votes", refusal)
		}
	}
}

// Both pre-votes would succeed, and the two candidates would split the votes.
func TestNoCampaignBetweenAPreVoteAndItsGrant(t *testing.T) {
	c := newCluster(t, 3)
	first, second := c.members[0], c.members[1]
	_ = first.node.raw.Campaign()
	first.node.Flush()
	for _, v := range c.rafts(pb.MsgPreVote) {
		if v.GetTo() == second.node.own {
			second.node.Deliver(&peer.Message{Kind: peer.KindRaft, From: first.id, To: second.id, Raft: v})
		}
	}
	second.node.eager = eager{armed: true}
	second.node.Tick()
	second.node.Flush()
	if own := c.rafts(pb.MsgPreVote); len(own) != 0 {
		t.Errorf("it campaigns against the candidate that it supports: %v", own)
	}
}

// A tick may come between the first message of a leader and the Flush that notes it.
func TestNoCampaignAgainstALeaderThatWasJustHeard(t *testing.T) {
	c := newCluster(t, 3)
	c.tick(10)
	l := c.leader()
	m := c.members[(slices.Index(c.members, l)+1)%3]
	m.node.forgetLeader(0)
	m.node.eager = eager{armed: true}
	heartbeat := &pb.Message{Type: pb.MsgHeartbeat.Enum(), From: &l.node.own, To: &m.node.own, Term: new(l.node.term)}
	m.node.Deliver(&peer.Message{Kind: peer.KindRaft, From: l.id, To: m.id, Raft: heartbeat})
	m.node.Tick()
	m.node.Flush()
	if own := c.rafts(pb.MsgPreVote); len(own) != 0 || m.node.lead != l.id {
		t.Errorf("it follows %v, and campaigns with %v", m.node.lead, own)
	}
}

// The member with the shorter log is one term ahead, and has not voted in it. Only the other one can be elected.
func TestCandidateOneTermBehindIsElected(t *testing.T) {
	c := newCluster(t, 3)
	c.tick(10)
	lost := c.leader()
	followers := slices.DeleteFunc(slices.Clone(c.members), func(m *replica) bool { return m == lost })
	longer, shorter := followers[0], followers[1]
	lost.submit("x")
	lost.work()
	for _, m := range c.rafts(pb.MsgApp) {
		if m.GetTo() == longer.node.own {
			longer.node.Deliver(&peer.Message{Kind: peer.KindRaft, From: lost.id, To: longer.id, Raft: m})
		}
	}
	longer.work()
	refusal := &pb.Message{
		Type: pb.MsgPreVoteResp.Enum(), From: &lost.node.own, To: &shorter.node.own,
		Term: new(shorter.node.term + 1), Reject: new(true),
	}
	shorter.node.Deliver(&peer.Message{Kind: peer.KindRaft, From: lost.id, To: shorter.id, Raft: refusal})
	shorter.work()
	if shorter.node.term != longer.node.term+1 || !shorter.node.lastEntry().before(longer.node.lastEntry()) {
		t.Fatal("the member with the shorter log is not one term ahead")
	}
	c.wire = nil
	c.kill(lost)
	c.tick(200)
	if c.leader() != longer {
		t.Error("the member with the shorter log leads")
	}
}

// A member that led until a moment ago passes on a follower's ReadIndex under the follower's name.
func TestForwardedReadIndexIsAnswered(t *testing.T) {
	c := newCluster(t, 3)
	c.tick(10)
	l := c.leader()
	var others []*replica
	for _, m := range c.members {
		if m != l {
			others = append(others, m)
		}
	}
	asker, forwarder := others[0], others[1]
	l.node.Deliver(&peer.Message{Kind: peer.KindRaft, From: forwarder.id, To: l.id, Raft: &pb.Message{
		Type: pb.MsgReadIndex.Enum(), From: &asker.node.own, To: &l.node.own, Entries: []*pb.Entry{{Data: []byte("question")}},
	}})
	l.node.Flush()
	c.pass() // the heartbeats that confirm it
	c.pass() // and their answers
	answers := c.rafts(pb.MsgReadIndexResp)
	if len(answers) != 1 || answers[0].GetTo() != asker.node.own {
		t.Errorf("answers %v, want one to %v", answers, asker.id)
	}
}
