package node

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"gopherwood/internal/platform/member"
)

// This file has the events of the connections to other members. link.go has what is measured on them.

// PeerUp says that messages from a member arrive again.
func (n *Node) PeerUp(id member.ID) {
	n.measured.connected[id] = true
	n.reports.disconnected(id)
	n.linkTo(id).reconnected()
	n.resume(id)
}

// PeerReachable says that a new connection carries the messages to a server. That may be later than PeerUp.
func (n *Node) PeerReachable(server uint16) {
	for _, m := range n.state.members {
		if m.ServerID == server {
			n.linkTo(m.RaftID).probe = position{}
			n.blockage.reconnected(n.now(), m.RaftID, n.flowTo(m.RaftID))
			n.resume(m.RaftID)
		}
	}
}

// resume repeats what a member's previous connection may have lost. It needs a report before it votes or accepts
// entries.
func (n *Node) resume(id member.ID) {
	if n.reports.due = true; id == n.lead {
		n.origin.rewind(n.origin.acked, n.ticks)
		n.origin.patience = 0
		n.retryBarrier()
	}
	soon := n.eager.armed && n.eager.at <= n.ticks+eagerStartTicks+n.electionRank()
	if n.lead == 0 && !soon && n.QuorumConnected() {
		n.armEager(eagerStartTicks)
	}
}

// PeerDown says that a member's connection has closed. If it led, the election starts at once.
func (n *Node) PeerDown(id member.ID) {
	delete(n.measured.connected, id)
	delete(n.measured.answered, id)
	if n.lead == n.cfg.RaftID {
		n.raw.ReportUnreachable(uint64(id))
		return
	}
	if n.lead == 0 && n.eager.armed && n.raw.BasicStatus().GetVote() == uint64(id) {
		n.ballot.open = false
		n.armEager(0) // it was about to lead
	}
	if id == n.lead && n.lead != 0 {
		n.forgetLeader(0)
		n.tryEager()
	}
}

// Receiving says that a long message from a member is still arriving. The heartbeats and responses that are queued
// behind it on a slow link are not missed: the bytes count in their place.
func (n *Node) Receiving(from member.ID) {
	if n.fault != nil {
		return
	}
	l := n.linkTo(from)
	l.heardTick, l.answerTick = n.ticks, n.ticks
	if s := n.raw.BasicStatus(); s.Lead == uint64(from) {
		n.heardLeader = n.ticks
		if now := n.now(); now.monoMs-n.origin.largeSentMs < queuedSyncLimits*now.msOf(now.syncLimit) {
			n.origin.progressTick = n.ticks // its commit may be queued too, and a copy would delay later commands
		}
		n.step(&pb.Message{Type: pb.MsgHeartbeat.Enum(), From: &s.Lead, To: &n.own, Term: s.Term}) // without a context it confirms no read
	}
}

// LinkTested says whether the link to a voter has carried large packets.
func (n *Node) LinkTested(to member.ID, passed bool) {
	n.linkTo(to).failsTest, n.reports.due = !passed, true
}

// MayTakeOver reports whether this follower could be asked to replace a running leader. The owner then tests its links.
func (n *Node) MayTakeOver() bool {
	now := n.now()
	return !now.leads() && now.isVoter() &&
		(len(n.blockage.blocked) > 0 || (n.lead != 0 && now.priority > n.reports.priorityOf(now, n.lead)))
}

// QuorumConnected says whether this member and those it is connected with can elect a leader.
func (n *Node) QuorumConnected() bool { return n.measured.quorumConnected(n.roster()) }

// QuorumPresent reports whether this member and those that it hears from are a majority of the voters.
func (n *Node) QuorumPresent() bool { return n.measured.quorumPresent(n.now()) }

func (n *Node) linkTo(id member.ID) *link { return n.measured.linkTo(n.roster(), id) }

// repeatsProbe reports whether m is a copy of a large MsgApp that is in transit. Until a follower has acknowledged the
// first entries, Raft sends them again for each response to a heartbeat.
func (n *Node) repeatsProbe(m *pb.Message) bool {
	size := 0
	for _, e := range m.GetEntries() {
		size += len(e.GetData())
	}
	if m.GetType() != pb.MsgApp || size < largeMessageBytes {
		return false
	}
	to, after := member.ID(m.GetTo()), position{m.GetIndex(), m.GetTerm()}
	l, probing := n.linkTo(to), false
	if l.probe == after && n.measured.inTransit(n.now(), to, l.probeSentMs) {
		p, found := n.progressOf(to)
		probing = found && p.State == tracker.StateProbe
	}
	if !probing {
		l.probe, l.probeSentMs = after, n.clock.monoMs
	}
	return probing
}

// flowTo returns how far the writes to a member have got.
func (n *Node) flowTo(to member.ID) (f flow) {
	f.snapshot = slices.ContainsFunc(n.snap.out, func(o outgoing) bool { return o.to == to })
	if n.lead != n.cfg.RaftID {
		applies := !n.busy() && !n.backlogged()
		f.reached, f.waiting = n.origin.acked, (n.lead == to || n.lead == 0) && applies && n.origin.acked < n.origin.released
	} else if !n.reports.from[to].busy {
		if p, ok := n.progressOf(to); ok {
			f.reached, f.waiting = p.Match, p.Match < n.lastEntry().index
		}
	}
	return f
}

func (n *Node) progressOf(id member.ID) (progress tracker.Progress, found bool) {
	n.raw.WithProgress(func(of uint64, _ raft.ProgressType, p tracker.Progress) {
		if member.ID(of) == id {
			progress, found = p, true
		}
	})
	return progress, found
}

// tickBlockage looks for blocked links once per heartbeat, and tells the members at their other ends.
func (n *Node) tickBlockage() {
	now := n.now()
	if now.tick%now.heartbeat != 0 {
		return
	}
	for _, m := range now.members {
		if n.blockage.suspects(m.RaftID) {
			n.blockage.observe(m.RaftID, n.flowTo(m.RaftID))
		}
	}
	for _, notice := range n.blockage.review(now, &n.measured) {
		n.host.Send(notice)
	}
}
