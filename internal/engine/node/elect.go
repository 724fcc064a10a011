package node

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/member"
)

// Raft notices a dead leader by an election timeout of a second or more. A process that dies closes its connections,
// though, and its peers see that within a millisecond. eager uses it: with no leader known and a quorum connected,
// members campaign in turn, the first at once, the next a tick later, and again with doubled pauses. PreVote makes a
// campaign without prospects harmless; after eagerTries raft's own timeouts take over.
type eager struct {
	armed bool
	tries int
	at    uint64 // tick of the next campaign
}

const eagerTries = 6

// arm starts the campaigns: after delay ticks the first in the row.
func (n *Node) armEager(delay uint64) {
	n.eager = eager{armed: true, at: n.ticks + delay + n.electionRank()}
}

// electionRank is this member's place among the voters that are not the lost leader and are connected; the order is by
// priority, and then by raft id.
func (n *Node) electionRank() uint64 {
	rank := uint64(0)
	for id := range ids(n.confState.GetVoters()) {
		if n.precedes(id) && n.connected[id] {
			rank++
		}
	}
	return rank
}

func (n *Node) isVoter() bool {
	return slices.Contains(n.confState.GetVoters(), n.own) || slices.Contains(n.confState.GetVotersOutgoing(), n.own)
}

func (n *Node) onlyVoter() bool {
	return len(n.confState.GetVoters()) == 1 && len(n.confState.GetVotersOutgoing()) == 0
}

// quorumConnected says whether this member and those connected to it are a majority of each half of the configuration.
func (n *Node) quorumConnected() bool {
	return n.majority(func(id member.ID) bool { return id == n.cfg.RaftID || n.connected[id] })
}

// tryEager campaigns when it is this member's turn.
func (n *Node) tryEager() {
	e := &n.eager
	if n.lead != 0 {
		*e = eager{}
		return
	}
	n.answerEarlyPreVotes()
	n.resumeCampaign()
	if !e.armed || n.ticks < e.at || !n.isVoter() || !n.quorumConnected() || n.queue != nil && n.queue.stalled || n.awaitsElection() || n.standsBack() {
		return
	}
	e.tries++
	if e.tries > eagerTries {
		*e = eager{}
		return
	}
	e.at = n.ticks + (4+n.electionRank())<<e.tries
	n.campaign()
}

func (n *Node) campaign() {
	if err := n.raw.Campaign(); err != nil {
		n.log.Debug("campaign", "error", err)
	}
}

// PeerUp says that messages from a member arrive again.
func (n *Node) PeerUp(id member.ID) {
	n.connected[id] = true
	n.reports.disconnected(id)
	n.linkTo(id).reconnected()
	n.resume(id)
}

// PeerReachable says that a new connection carries the messages to a server. That may be later than PeerUp.
func (n *Node) PeerReachable(server uint16) {
	for _, m := range n.state.members {
		if m.ServerID == server {
			n.linkTo(m.RaftID).probe = position{}
			n.blockage.reconnected(m.RaftID)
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
	if n.lead == 0 && !soon && n.quorumConnected() {
		n.armEager(eagerStartTicks)
	}
}

// eagerStartTicks is how long a member that has just met a quorum waits for the heartbeat of a leader before it
// campaigns.
const eagerStartTicks = 4

// PeerDown says that a member's connection has closed. If it led, the election starts at once.
func (n *Node) PeerDown(id member.ID) {
	delete(n.connected, id)
	delete(n.answered, id)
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

// noteCandidate takes a pre-vote. That of the leader shows that it has stepped down, as it does during an outage.
// Its delayed heartbeats would otherwise have this member ignore all candidates for an election timeout.
func (n *Node) noteCandidate(m *pb.Message) {
	l := n.linkTo(member.ID(m.GetFrom()))
	l.campaignTerm = max(l.campaignTerm, m.GetTerm())
	if s := n.raw.BasicStatus(); s.Lead == m.GetFrom() && s.GetTerm() < m.GetTerm() {
		n.forgetLeader(eagerStartTicks)
	}
}

// forgetLeader lets this member vote at once, and campaign after delay ticks.
func (n *Node) forgetLeader(delay uint64) {
	if err := n.raw.ForgetLeader(); err != nil {
		n.log.Debug("forget leader", "error", err)
		return
	}
	n.leaderMayHaveChanged()
	n.ballot.open = false
	n.armEager(delay)
}

// countercampaign answers a pre-vote of a member whose log is behind this one's: it can't win, so there is no need to
// wait for it to fail.
func (n *Node) countercampaign(m *pb.Message) {
	n.keepPreVote(m)
	if n.lead == 0 && n.eager.armed && n.isVoter() && n.behind(m) {
		n.eager.at = n.ticks
		if n.ballot.unsent == 0 && !n.ballot.deferring && n.raw.BasicStatus().RaftState == raft.StatePreCandidate {
			n.ballot.open = false // its own pre-vote was probably denied while the other still followed the lost leader
		}
	}
}

// yield puts the next campaign off when another member asks for votes and can win. It may have most of them already; a
// campaign now would depose it as soon as it leads, and its log, with the first entry of its term, would deny this
// member the votes: nobody would lead for an election timeout.
func (n *Node) yield(m *pb.Message) {
	if n.eager.armed && !n.behind(m) {
		n.eager.at = max(n.eager.at, n.ticks+eagerStartTicks+n.electionRank())
	}
}

// behind says whether the log of a candidate is known to be behind this member's.
func (n *Node) behind(m *pb.Message) bool {
	return position{m.GetIndex(), m.GetLogTerm()}.before(n.lastEntry())
}
