package node

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
)

// A server that lost power may go by an older configuration than the others: raft makes a change of members count when
// it is applied, and how far the log is committed need not be durable. If it is the only voter that is left, it asks
// those that were voters, they refuse it for the entries that it has not got and that were never committed, and they
// may not stand themselves: nobody would ever lead again. So whoever refuses a vote says how far it knows the log to be
// committed, and a candidate that has that very entry takes its word. (TiKV's raft has it under the name of commit by
// vote.)

// And so that few come back that way, a change of members is written down as committed at once, and not with whatever
// comes next: those whom it removes may be gone for good by then.

// rememberCommitted makes durable that everything that is applied is committed.
func (n *Node) rememberCommitted() {
	index := max(n.applied.index, n.hard.GetCommit())
	n.hard = &pb.HardState{Term: n.hard.Term, Vote: n.hard.Vote, Commit: &index}
	r := &raftlog.Record{HardState: n.hard, Commit: true}
	n.appending = append(n.appending, appendJob{record: r})
	n.measured.disk.writeQueued(n.now())
	n.host.Append(r)
}

// joint reports whether the voters of the previous configuration may still be needed.
func (n *Node) joint() bool { return len(n.confState.GetVotersOutgoing()) > 0 || n.unconfirmed != 0 }

// confirmVoters completes a change of voters once a majority of the new ones has it on disk as committed: then every
// quorum has a member that goes by it. While only the leader knows, the others still need the old voters, and after
// growing from one voter to three the leader's loss would be that of the quorum. Members that send no reports can't be
// waited for.
func (n *Node) confirmVoters() {
	if n.unconfirmed == 0 || n.restoring {
		return
	}
	confirmed := n.roster().majority(func(id member.ID) bool {
		if id == n.cfg.RaftID {
			return n.durableCommit >= n.unconfirmed
		}
		r, reports := n.reports.from[id]
		return r.commit >= n.unconfirmed || !reports && n.measured.connected[id]
	})
	if confirmed || n.lead != 0 && n.lead != n.cfg.RaftID {
		n.unconfirmed = 0
		n.TellMembers()
	}
}

// asked is the last request for a vote, for the refusal that may follow.
type asked struct{ from, last uint64 }

// addCommitted puts into a refusal what is known to be committed of the log that the candidate has: the index as
// Commit, its entry's term as LogTerm.
func (n *Node) addCommitted(m *pb.Message) {
	if t := m.GetType(); t != pb.MsgPreVoteResp && t != pb.MsgVoteResp || !m.GetReject() || m.GetTo() != n.asked.from {
		return
	}
	// What is stored is on this disk and can't be overwritten any more. What is only known to be committed may stand
	// in a write under way, over another entry of that index, which the log would name.
	index := min(n.ahead.stored.index, n.asked.last)
	term, err := n.storage.Term(index)
	if err != nil || term == 0 {
		return // compacted: whoever is so far behind gets a snapshot
	}
	m.Commit, m.LogTerm = &index, &term
}

// learnCommitted takes a refusal's word for what is committed. Raft has no call for that: it gets it as a heartbeat,
// and forgets at once whose. That ends a campaign, so a candidate that has won its pre-vote goes on instead: the others
// may have voted for it, and would wait for an election timeout. If it loses, it learns from its next pre-vote.
func (n *Node) learnCommitted(m *pb.Message) {
	index := m.GetCommit()
	if !m.GetReject() || n.lead != 0 || index <= n.hard.GetCommit() {
		return
	}
	if len(n.appending) > 0 || n.raw.HasReady() {
		return // raft's log is ahead of the one on disk, which is looked at here; the next refusal may find them equal
	}
	last, err := n.storage.LastIndex()
	if err != nil || index > last {
		return
	}
	if term, err := n.storage.Term(index); err != nil || term != m.GetLogTerm() {
		return // another entry: this one was not committed
	}
	status := n.raw.BasicStatus()
	if index <= status.GetCommit() || status.Lead != 0 || status.RaftState == raft.StateCandidate {
		return
	}
	n.log.Info("another member reports a higher commit index for this server's log", "from", m.GetFrom(), "committed", index)
	term := status.GetTerm()
	n.step(&pb.Message{Type: pb.MsgHeartbeat.Enum(), From: m.From, To: &n.own, Term: &term, Commit: &index})
	if err := n.raw.ForgetLeader(); err != nil {
		n.log.Error("failed to notify raft that there is no leader", "error", err)
	}
}
