package node

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/member"
)

// A copy of a sole voter's data directory that predates the growth of its ensemble needs no other member to elect itself
// and commit, in terms that the ensemble has used too. It sends no reports, so nobody compares its anchor (fork.go).
//
// A real sole voter is part of every quorum, including those of the changes that made it one and that add other voters.
// So it has no need to vote for or follow anybody, and once it has led, no other member can lead in that term or a later
// one. If one does, this member is the old copy, and stops (ForkedError).

// noteSoleTerm keeps soleTerm up to date with the applied entries.
func (n *Node) noteSoleTerm() {
	switch {
	case !n.roster().isSoleVoter():
		n.soleTerm = 0
	case n.soleTerm == 0 && n.lead == n.cfg.RaftID && n.applied.term == n.term:
		n.soleTerm = n.term
	}
}

// soleVoterAdmits is false for a message that would make a sole voter support another leader.
func (n *Node) soleVoterAdmits(m *pb.Message) bool {
	if !n.roster().isSoleVoter() {
		return true
	}
	switch from := member.ID(m.GetFrom()); m.GetType() {
	case pb.MsgPreVote, pb.MsgVote:
		return false
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgSnap:
		if n.soleTerm != 0 && m.GetTerm() >= n.soleTerm {
			n.fault = n.forkedFrom(from)
			return false
		}
		return from == n.lead || m.GetTerm() < n.term // the leader that made it the sole voter, or one that Raft rejects
	}
	return true
}

// checkSoleVoter stops a sole voter if another member has applied an entry of a term that it has not reached.
func (n *Node) checkSoleVoter(from member.ID, applied position) {
	if n.fault == nil && n.soleTerm != 0 && applied.term > n.term {
		n.fault = n.forkedFrom(from)
	}
}
