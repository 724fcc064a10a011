package node

import (
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/member"
)

// Raft assumes that a disk never goes back in time. An old copy of a data directory, or a reverted virtual machine,
// breaks that: the member has forgotten entries that it acknowledged, and could help to elect a leader without them.
// The directory itself can't show this, but other members can. There are three lines of defence:
//
//   - a member stops when another one knows that its log was longer (RolledBackError);
//   - no member supports a candidate, itself included, that lacks an entry which some member reported as applied;
//   - if such a leader was elected while all witnesses were down, a member that has the lost entries stops rather than
//     give them up (ForkedError), also if the leader has used the same term again (fork.go).

// RolledBackError says that this member's log is shorter than it once was.
type RolledBackError struct {
	Last, Had uint64 // last index now, and earlier
	Witness   member.ID
}

// Error gives the evidence.
func (e *RolledBackError) Error() string {
	return fmt.Sprintf("its log ends at index %d, but server %d knows that it had index %d", e.Last, e.Witness.Number(), e.Had)
}

// ForkedError says that the leader, or too many voters for a quorum, lack entries which this member has applied.
type ForkedError struct {
	Applied uint64    // here
	Other   member.ID // one of them
}

// Error gives the evidence.
func (e *ForkedError) Error() string {
	return fmt.Sprintf("this server has committed entries, up to index %d, that server %d lacks", e.Applied, e.Other.Number())
}

// Fault is a *RolledBackError, a *ForkedError or a *FormatError once the node has found one, and nil before. From then on it ignores
// all messages, and its owner must stop it.
func (n *Node) Fault() error { return n.fault }

// before is Raft's order of logs by their last entries.
func (p position) before(o position) bool {
	return p.term < o.term || p.term == o.term && p.index < o.index
}

// checkRollback takes a witness's word that a committed entry was on this member's disk. Those are never truncated.
func (n *Node) checkRollback(witness member.ID, had uint64) {
	if last, err := n.storage.LastIndex(); err == nil && last < had {
		n.fault = &RolledBackError{Last: last, Had: had, Witness: witness}
	}
}

// admissible applies the three defences to a Raft message.
func (n *Node) admissible(m *pb.Message) bool {
	from := member.ID(m.GetFrom())
	if !n.soleVoterAdmits(m) {
		return false
	}
	if n.forks.inConflict(from) {
		if (m.GetType() == pb.MsgApp || m.GetType() == pb.MsgHeartbeat) && m.GetTerm() >= n.term {
			n.fault = n.forkedFrom(from)
		}
		return false
	}
	switch m.GetType() {
	case pb.MsgHeartbeat: // its commit index is at most what this member has acknowledged
		n.checkRollback(from, m.GetCommit())
	case pb.MsgApp:
		if m.GetTerm() >= n.term && n.contradicts(m) {
			n.fault = &ForkedError{Applied: n.applied.index, Other: from}
		}
	case pb.MsgPreVote: // if this member has the entries, Raft rejects the candidate itself
		return !position{m.GetIndex(), m.GetLogTerm()}.before(n.reports.committed) || !n.lacksCommitted()
	case pb.MsgPreVoteResp:
		return m.GetReject() || !n.lacksCommitted()
	}
	return n.fault == nil
}

// lacksCommitted reports whether another member has applied an entry that is not in this member's log.
func (n *Node) lacksCommitted() bool { return n.lastEntry().before(n.reports.committed) }

// contradicts reports whether a leader's entries rule out that its log has the last entry applied here. Raft does not
// compare what is committed.
func (n *Node) contradicts(m *pb.Message) bool {
	differs := func(index, term uint64) bool {
		return index <= n.applied.index && term > n.applied.term || index >= n.applied.index && term < n.applied.term
	}
	return differs(m.GetIndex(), m.GetLogTerm()) ||
		slices.ContainsFunc(m.GetEntries(), func(e *pb.Entry) bool { return differs(e.GetIndex(), e.GetTerm()) })
}
