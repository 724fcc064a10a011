package node

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/raftlog"
)

// appendJob is a MsgStorageAppend under way: what it must make durable, and the messages that may go only then.
type appendJob struct {
	record    *raftlog.Record // nil when there is nothing to write
	responses []*pb.Message
	done      bool
	grants    bool // see ballot
}

// storageAppend passes on what has to become durable. A commit index alone does not have to: it goes along with the
// next record.
//
// A candidate asks for votes only once its own is durable, as the Raft paper has it (figure 2); raft's asynchronous
// mode would ask at once. It could then be elected by the others alone, lead, lose power, and be elected in the same
// term again, to number other entries alike.
func (n *Node) storageAppend(m *pb.Message) {
	job := appendJob{responses: append(m.GetResponses(), n.candidacy...), done: true}
	n.candidacy, job.grants = nil, n.ballot.noteGrants(n.own, job.responses)
	hard := n.hard
	if m.Term != nil {
		hard = &pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}
	}
	if len(m.GetEntries()) > 0 || m.GetSnapshot() != nil || hard.GetTerm() != n.hard.GetTerm() || hard.GetVote() != n.hard.GetVote() {
		job.done = false
		job.record = &raftlog.Record{Entries: m.GetEntries(), HardState: hard}
		if m.GetSnapshot() != nil {
			job.record.Snapshot = m.GetSnapshot().GetMetadata()
		}
		n.ahead.appended(m.GetEntries(), m.GetSnapshot() != nil)
		n.measured.disk.writeQueued(n.now())
		n.host.Append(job.record)
	}
	n.hard = hard
	n.appending = append(n.appending, job)
	n.finishAppends()
}

// Persisted says that a record is durable, in the order in which they were handed to Append.
func (n *Node) Persisted(r *raftlog.Record) {
	for i := range n.appending {
		job := &n.appending[i]
		if job.done {
			continue
		}
		if job.record != r {
			panic(invariant("a record was reported durable out of order"))
		}
		job.done = true
		n.storage.Stable(r)
		n.ahead.persisted(r.Entries)
		n.measured.disk.writeEnded(n.now())
		n.durableCommit = r.HardState.GetCommit()
		n.reports.due = n.reports.due || r.Commit
		if r.Snapshot != nil {
			n.storage.SetSnapshot(r.Snapshot)
			n.snap.index, n.snap.bytes = r.Snapshot.GetIndex(), 0 // what is being written is older (SnapshotTaken)
			n.beginRestore()
		}
		break
	}
	n.finishAppends()
	n.confirmVoters()
}

// finishAppends delivers, in order, the responses of all that is durable. While a snapshot from the leader is being
// loaded they wait: to raft it is appended only when it is applied.
func (n *Node) finishAppends() {
	for len(n.appending) > 0 && n.appending[0].done && (!n.restoring || n.startup.loading) {
		responses := n.appending[0].responses
		if n.appending[0].grants {
			n.ballot.grantSent(n.ticks)
		}
		n.appending[0] = appendJob{}
		if n.appending = n.appending[1:]; len(n.appending) == 0 {
			n.appending = nil
		}
		for _, m := range responses {
			if m.GetTo() == n.own {
				n.step(m)
			} else if !n.isOvertaken(m) && !n.lastAck.repeats(m, n.hard.GetCommit(), n.ticks) {
				n.send(m)
			}
		}
	}
}

// sentAck is a follower's last acknowledgment of entries.
type sentAck struct {
	position
	commit, tick uint64
}

// repeats reports whether m answers an append that only raised the commit index, with what the leader was told in
// this very tick. Raft needs no such answer. If the first one was lost, the leader probes again at a heartbeat.
func (a *sentAck) repeats(m *pb.Message, commit, tick uint64) bool {
	if m.GetType() != pb.MsgAppResp || m.GetReject() {
		return false
	}
	last := *a
	*a = sentAck{position{m.GetIndex(), m.GetTerm()}, commit, tick}
	return last.position == a.position && last.tick == tick && last.commit < commit
}
