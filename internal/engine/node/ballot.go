package node

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/member"
)

// ballot keeps a member from disrupting an election that is only slow. Raft's election timeout is short, so that a
// silent leader is replaced quickly; but an election takes two round trips, and two log writes one after the other.
// So a member that has granted a vote or a pre-vote, to itself too, stops its election timer until that has been sent,
// and then for as long as the next step takes on the disks and links that it has measured. Each failed term adds a
// doubling wait, for slowness that was not measured.
type ballot struct {
	open     bool   // it has granted one since it last heard from a leader
	unsent   int    // grants that wait for the disk
	sentTick uint64 // of the last that was sent
	granting bool   // it has taken a pre-vote whose grant the next Flush will show

	// A member that can't win may ask again and again, so it is waited for once per term.
	supportedIn uint64 // term that another member's pre-vote has opened the ballot for
	deferredIn  uint64 // term in which this member has given up its own pre-vote for another's
	deferring   bool   // it still does
}

// noteGrants reports whether an append's responses have a grant that this member waits for.
func (b *ballot) noteGrants(own uint64, responses []*pb.Message) (waits bool) {
	for _, m := range responses {
		switch t := m.GetType(); {
		case t != pb.MsgVoteResp && t != pb.MsgPreVoteResp || m.GetReject():
		case m.GetTo() == own:
			waits, b.deferring = true, false
		case t == pb.MsgVoteResp:
			waits = true
		case m.GetTerm() > b.supportedIn:
			waits, b.supportedIn = true, m.GetTerm()
		}
	}
	if waits {
		b.open = true
		b.unsent++
	}
	return waits
}

func (b *ballot) grantSent(tick uint64) { b.unsent, b.sentTick = b.unsent-1, tick }

// isOvertaken reports whether m grants a pre-vote for a term that was decided here while m waited for the disk. To be
// in the term is not enough: a refusal can bring a member there, and the candidate would never learn of that term.
func (n *Node) isOvertaken(m *pb.Message) bool {
	if m.GetType() != pb.MsgPreVoteResp || m.GetReject() {
		return false
	}
	s := n.raw.BasicStatus()
	return s.GetTerm() > m.GetTerm() || s.GetTerm() == m.GetTerm() && (s.GetVote() != raft.None || s.Lead != raft.None)
}

// awaitsElection reports whether the election that this member supports may still succeed.
func (n *Node) awaitsElection() bool {
	b := &n.ballot
	if !b.open || b.granting {
		return b.granting
	}
	now, vote := n.now(), member.ID(n.hard.GetVote())
	wait := electionStepWrites * n.measured.quorumWriteTicks(now)
	if n.reports.priorityOf(now, vote) > now.priority && vote != n.preference.lostLeader {
		wait = max(wait, 2*n.measured.roundTripTicks(now, vote)) // a preferred candidate may be far away
	}
	if n.term > n.applied.term+1 {
		failed := min(n.term-n.applied.term-1, maxElectionDoublings)
		wait += min(uint64(n.cfg.HeartbeatTicks)<<failed, uint64(n.cfg.SyncLimitTicks))
	}
	return b.unsent > 0 || n.ticks-b.sentTick < wait
}

// deferTo ends this member's pre-vote if it has crossed that of a better candidate: one with a longer log, or else a
// higher priority or a lower id. On slow links and disks both would succeed, and the two would split the votes every time.
// For the same reason, no pre-vote of its own begins before this one is answered.
func (n *Node) deferTo(m *pb.Message) {
	b, s := &n.ballot, n.raw.BasicStatus()
	if n.lead == 0 && m.GetTerm() > max(b.supportedIn, s.GetTerm()) && !n.behind(m) {
		b.granting = true
	}
	if s.RaftState != raft.StatePreCandidate || m.GetTerm() != s.GetTerm()+1 || b.deferredIn == m.GetTerm() {
		return
	}
	own, theirs := n.lastEntry(), position{m.GetIndex(), m.GetLogTerm()}
	if own.before(theirs) || (own == theirs && n.reports.precedes(n.now(), member.ID(m.GetFrom()))) {
		b.deferring, b.deferredIn = true, m.GetTerm()
	}
}
