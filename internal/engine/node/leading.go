package node

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"gopherwood/internal/member"
)

// leading is the timers of a leader. Raft's own run on one fixed timeout, after which it steps down for want of
// responses, and gives up a transfer; both may take longer than that when they are only slow.
type leading struct {
	transferee   uint64 // of the transfer in progress; 0: none
	transferTick uint64 // when that began
	votersTick   uint64 // when this member was elected, or the voters last changed
}

// tickRaft advances Raft's timers.
func (n *Node) tickRaft() {
	s := n.raw.BasicStatus()
	if l := &n.leading; s.LeadTransferee != l.transferee {
		l.transferee, l.transferTick = s.LeadTransferee, n.ticks
	}
	switch {
	case s.RaftState == raft.StateLeader:
		n.tickLeader()
	case !n.awaitsElection():
		n.raw.Tick()
	case n.ballot.unsent > 0:
		n.reports.due = true // the candidate waits for as long as this disk needs
	}
}

func (n *Node) tickLeader() {
	if n.ticks%uint64(n.cfg.HeartbeatTicks) == 0 {
		n.stepLocal(pb.MsgBeat)
	}
	timeout := uint64(n.cfg.ElectionTicks)
	if l := &n.leading; l.transferee != 0 && n.ticks-l.transferTick >= timeout+electionStepWrites*n.quorumWriteTicks() {
		n.raw.TransferLeader(n.own) // aborts it
		l.transferee = 0
	}
	switch {
	case n.lead != n.cfg.RaftID: // until the next Flush
	case n.hasLostQuorum() || n.blockage.stepsDown():
		n.stepLocal(pb.MsgCheckQuorum) // clears what Raft knows of activity
		n.stepLocal(pb.MsgCheckQuorum)
	case n.ticks%timeout == 0 && n.isQuorumActive():
		n.stepLocal(pb.MsgCheckQuorum)
	}
}

// hasLostQuorum reports whether no majority has responded for two election timeouts. A new leader's first responses
// take a round trip more.
func (n *Node) hasLostQuorum() bool {
	limit := 2 * uint64(n.cfg.ElectionTicks)
	responds := func(id member.ID) bool {
		l := n.links[id]
		return id == n.cfg.RaftID || l != nil && n.ticks-l.answerTick < limit
	}
	return !n.majority(responds) && n.ticks-n.leading.votersTick >= limit+n.ticksOf(n.quorumMs(0, (*link).roundTripMs))
}

// hasAnswered reports whether a member has responded to this leader within the last election timeout. Raft's own flag
// is cleared at each quorum check.
func (n *Node) hasAnswered(id member.ID) bool {
	l := n.links[id]
	return l != nil && l.answerTick > n.leadTick && n.ticks-l.answerTick < uint64(n.cfg.ElectionTicks)
}

// isQuorumActive reports whether Raft's own check would pass.
func (n *Node) isQuorumActive() bool {
	active := make(map[member.ID]bool) // looked up only
	n.raw.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) { active[member.ID(id)] = p.RecentActive })
	return n.majority(func(id member.ID) bool { return active[id] })
}

// stepLocal steps a message that Raft otherwise sends itself from its timers.
func (n *Node) stepLocal(t pb.MessageType) {
	n.step(&pb.Message{Type: &t, From: new(raft.LocalAppendThread)})
}
