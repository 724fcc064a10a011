package node

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"gopherwood/internal/platform/member"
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
	if interval, _ := n.idler.heartbeatTicks(n); n.ticks%interval == 0 {
		n.stepLocal(pb.MsgBeat)
	}
	timeout := uint64(n.cfg.ElectionTicks)
	if l := &n.leading; l.transferee != 0 &&
		n.ticks-l.transferTick >= timeout+electionStepWrites*n.measured.quorumWriteTicks(n.now()) {
		n.raw.TransferLeader(n.own) // aborts it
		l.transferee = 0
	}
	switch {
	case n.lead != n.cfg.RaftID: // until the next Flush
	case n.measured.hasLostQuorum(n.now(), n.leading.votersTick) || n.blockage.stepsDown(n.now(), &n.measured):
		n.stepLocal(pb.MsgCheckQuorum) // clears what Raft knows of activity
		n.stepLocal(pb.MsgCheckQuorum)
	case n.ticks%timeout == 0 && isQuorumActive(n.raw, n.roster()):
		n.stepLocal(pb.MsgCheckQuorum)
	}
}

// isQuorumActive reports whether Raft's own check would pass.
func isQuorumActive(raw *raft.RawNode, r roster) bool {
	active := make(map[member.ID]bool) // looked up only
	raw.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) { active[member.ID(id)] = p.RecentActive })
	return r.majority(func(id member.ID) bool { return active[id] })
}

// stepLocal steps a message that Raft otherwise sends itself from its timers.
func (n *Node) stepLocal(t pb.MessageType) {
	n.step(&pb.Message{Type: &t, From: new(raft.LocalAppendThread)})
}
