package node

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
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
func (n *Node) electionRank() (rank uint64) {
	now := n.now()
	for id := range now.voters() {
		if n.reports.precedes(now, id) && n.measured.connected[id] {
			rank++
		}
	}
	return rank
}

// standsBack reports whether this member leaves the election to the others.
func (n *Node) standsBack() bool {
	now := n.now()
	return n.blockage.steppedDownWithin(now, standBackTimeouts) || n.preference.standsBack(now, &n.measured, &n.reports)
}

// noteBehind takes a candidate that this member's vote is denied to. If it was the last that this member has stood back for,
// this member campaigns.
func (n *Node) noteBehind(id member.ID) {
	if n.lead != 0 || !n.standsBack() || !n.roster().isMember(id) {
		return
	}
	if n.preference.noteBehind(id); !n.standsBack() {
		n.ballot.open = n.ballot.unsent > 0
		n.armEager(0)
	}
}

// tryEager campaigns when it is this member's turn.
func (n *Node) tryEager() {
	e := &n.eager
	if n.lead != 0 {
		*e = eager{}
		return
	}
	for _, early := range n.preference.takePreVotes() { // as if they had been delayed
		if from := member.ID(early.request.GetFrom()); !early.isStale(n.now()) && n.measured.connected[from] {
			n.Deliver(&peer.Message{Kind: peer.KindRaft, From: from, To: n.cfg.RaftID, Raft: early.request})
		}
	}
	if n.preference.resumesCampaign(n.now(), &n.reports, n.hard.GetCommit()) &&
		n.raw.BasicStatus().RaftState == raft.StateFollower {
		n.ballot.open = n.ballot.unsent > 0
		n.armEager(0)
	}
	if !e.armed || n.ticks < e.at || !n.roster().isVoter() || !n.QuorumConnected() ||
		(n.queue != nil && n.queue.stalled) || n.awaitsElection() || n.standsBack() {
		return
	}
	if n.raw.BasicStatus().Lead != raft.None {
		return // A leader's first message has arrived since the last Flush.
	}
	e.tries++
	if e.tries > eagerTries {
		*e = eager{}
		return
	}
	e.at = n.ticks + (4+n.electionRank())<<e.tries
	if err := n.raw.Campaign(); err != nil {
		n.log.Debug("campaign", "error", err)
	}
}

// eagerStartTicks is how long a member that has just met a quorum waits for the heartbeat of a leader before it
// campaigns.
const eagerStartTicks = 4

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
	n.preference.keepPreVote(n.now(), m)
	if n.lead == 0 && n.eager.armed && n.roster().isVoter() && n.behind(m) {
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
