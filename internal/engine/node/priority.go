package node

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/member"
)

// Priorities (Config.Priority) decide among the voters that could lead; they never keep the ensemble without a leader.
//
//   - A leader transfers leadership to the voter with the highest priority above its own that has been fit for a while.
//   - Voters campaign in the order of their priorities (elect.go, ballot.go), and successors are chosen by it (successor.go).
//   - A voter with a negative priority stands back while another one may win.

// preference is a member's part in that.
type preference struct {
	// As the leader.
	fitSince map[member.ID]uint64 // tick since which a voter with a higher priority has been fit; looked up only
	older    commitSample         // a fit voter has reached this commit index
	newer    commitSample         // the next older
	toldTick uint64               // when it last logged why a preferred voter does not lead; 0: never

	// Of the transfers that this member has begun, in any term.
	givenTick uint64 // of the last; 0: none
	failures  uint   // in a row before the last, after which the preferred voter did not lead for long

	// Without a leader.
	lostLeader member.ID
	commit     uint64             // when it was lost, or at the last resumeCampaign
	behind     map[member.ID]bool // candidates whose logs are behind this member's; looked up only
	early      []earlyPreVote     // at most one of each member
}

// earlyPreVote is a pre-vote that has arrived while this member still followed a leader.
type earlyPreVote struct {
	request *pb.Message
	tick    uint64
}

// priorityOf is 0 for a member that has not reported one.
func (n *Node) priorityOf(id member.ID) int {
	if id == n.cfg.RaftID {
		return n.cfg.Priority
	}
	return n.reports.from[id].priority
}

// precedes reports whether a voter comes before this member among candidates with equal logs.
func (n *Node) precedes(id member.ID) bool {
	theirs := n.priorityOf(id)
	return theirs > n.cfg.Priority || theirs == n.cfg.Priority && id < n.cfg.RaftID
}

// reviewPreference is called when the leader or the term has changed. was is the leader until then.
func (n *Node) reviewPreference(was member.ID) {
	p := &n.preference
	if p.fitSince, p.behind = nil, nil; was != 0 {
		p.lostLeader = was
	}
	p.older = commitSample{n.hard.GetCommit(), n.ticks}
	p.newer, p.commit = p.older, n.raw.BasicStatus().GetCommit()
}

// standsBack reports whether this member leaves the election to the others.
func (n *Node) standsBack() bool {
	if n.blockage.steppedDownWithin(standBackTimeouts) {
		return true
	}
	if n.cfg.Priority >= 0 ||
		n.ticks-n.leadTick > standBackTimeouts*uint64(n.cfg.ElectionTicks)+2*electionStepWrites*n.quorumWriteTicks() {
		return false
	}
	for id := range ids(n.confState.GetVoters()) {
		if p := &n.preference; n.priorityOf(id) > n.cfg.Priority && n.connected[id] && !n.seemsBehind(id) && (id != p.lostLeader || n.hasSpokenSinceLeading(id)) {
			return true
		}
	}
	return false
}

// seemsBehind reports whether a voter's log is behind this member's, or it may never tell: one with a negative priority stands
// back for a higher candidate whose log is behind, unless its own is longer, and then it campaigns anyway.
func (n *Node) seemsBehind(id member.ID) bool {
	behind, priority := n.preference.behind, n.priorityOf(id)
	for candidate := range ids(n.confState.GetVoters()) {
		if behind[candidate] && (candidate == id || priority < 0 && n.priorityOf(candidate) > priority) {
			return true
		}
	}
	return false
}

// hasSpokenSinceLeading tells a leader that has stepped down or restarted from one that is frozen.
func (n *Node) hasSpokenSinceLeading(id member.ID) bool {
	l := n.links[id]
	return l != nil && l.heardTick > n.leadTick
}

// noteBehind takes a candidate that this member's vote is denied to. If it was the last that this member has stood back for,
// this member campaigns.
func (n *Node) noteBehind(id member.ID) {
	p := &n.preference
	if n.lead != 0 || !n.standsBack() || !n.isMember(id) {
		return
	}
	if p.behind == nil {
		p.behind = make(map[member.ID]bool)
	}
	if p.behind[id] = true; !n.standsBack() {
		n.ballot.open = n.ballot.unsent > 0
		n.armEager(0)
	}
}

// keepPreVote saves the pre-vote of a candidate that may have missed the leader a moment before this member does. Raft ignores it.
// Any other voter makes up for that with its own campaign, but one that stands back would wait for the candidate's next.
func (n *Node) keepPreVote(m *pb.Message) {
	p := &n.preference
	if n.cfg.Priority >= 0 || n.lead == 0 || !n.isMember(member.ID(m.GetFrom())) {
		return
	}
	p.early = slices.DeleteFunc(p.early, func(e earlyPreVote) bool { return e.request.GetFrom() == m.GetFrom() || n.isStale(e) })
	p.early = append(p.early, earlyPreVote{m, n.ticks})
}

// isStale reports whether the leader has outlived the pre-vote: no member takes longer than that to miss it.
func (n *Node) isStale(e earlyPreVote) bool {
	return e.request.GetTerm() != n.term+1 || n.ticks-e.tick > 2*uint64(n.cfg.ElectionTicks)
}

// answerEarlyPreVotes is called without a leader. It takes the saved pre-votes as if they had been delayed.
func (n *Node) answerEarlyPreVotes() {
	early := n.preference.early
	n.preference.early = nil
	for _, e := range early {
		if from := member.ID(e.request.GetFrom()); !n.isStale(e) && n.connected[from] {
			n.Deliver(&peer.Message{Kind: peer.KindRaft, From: from, To: n.cfg.RaftID, Raft: e.request})
		}
	}
}

// resumeCampaign is called without a leader. A refusal that raises the commit index ends a campaign (learnCommitted), though the
// others may have supported it. The voter that has refused would win instead, unless it stands back.
func (n *Node) resumeCampaign() {
	p := &n.preference
	if n.hard.GetCommit() <= p.commit {
		return
	}
	p.commit = n.hard.GetCommit()
	for id := range ids(n.confState.GetVoters()) {
		if n.priorityOf(id) < min(n.cfg.Priority, 0) && n.raw.BasicStatus().RaftState == raft.StateFollower {
			n.ballot.open = n.ballot.unsent > 0
			n.armEager(0)
			return
		}
	}
}

// tickPreference is the leader's, once per heartbeat.
func (n *Node) tickPreference() {
	p := &n.preference
	if n.ticks-p.newer.tick >= n.keepUpTicks() {
		p.older, p.newer = p.newer, commitSample{n.hard.GetCommit(), n.ticks}
	}
	n.extendTransfer()
	served := func(id member.ID) bool {
		return id == n.cfg.RaftID || (n.exchangesReports(id) && n.blockage.serves(id))
	}
	best, bestPriority, highestFit := member.ID(0), n.cfg.Priority, n.cfg.Priority
	for id := range ids(n.confState.GetVoters()) {
		priority := n.priorityOf(id)
		if priority <= n.cfg.Priority || !n.isFit(id) {
			delete(p.fitSince, id)
			continue
		}
		if p.fitSince == nil {
			p.fitSince = make(map[member.ID]uint64)
		}
		if p.fitSince[id] == 0 {
			p.fitSince[id] = n.ticks
		}
		if i := slices.IndexFunc(n.reports.from[id].unreached, served); i >= 0 {
			n.explainWithheld(id, n.reports.from[id].unreached[i])
			continue // it would cut that voter off; its probation goes on, since the voter may have just returned
		}
		highestFit = max(highestFit, priority)
		if priority > bestPriority && n.ticks-p.fitSince[id] >= n.probationTicks() {
			best, bestPriority = id, priority
		}
	}
	if best == 0 || !n.intake.ready || n.held || n.changing() || n.joint() || n.leading.transferee != 0 {
		return
	}
	if highestFit > bestPriority && n.ticks-p.fitSince[best] < 2*n.probationTicks() {
		return // a better one is on probation, which saves a transfer
	}
	if n.transferAmong(func(id member.ID) bool { return id == best }) {
		n.log.Info("transferring leadership to a server with a higher priority", "to", best.Number(), "priority", bestPriority)
		if p.failures++; !n.gaveWayLately() {
			p.failures = 0
		}
		p.givenTick, p.fitSince = n.ticks, nil
	}
}

// explainWithheld logs now and then that only a broken link keeps a preferred voter from leading.
func (n *Node) explainWithheld(preferred, unreached member.ID) {
	p := &n.preference
	if n.ticks-p.fitSince[preferred] < 2*n.probationTicks() ||
		(p.toldTick != 0 && n.ticks-p.toldTick < withheldLogTimeouts*uint64(n.cfg.ElectionTicks)) {
		return
	}
	p.toldTick = n.ticks
	n.log.Warn("a server with a higher priority does not get leadership, because it cannot reach another voter; "+
		blockedRemedy, "preferred", preferred.Number(), "unreachable", unreached.Number())
}

// keepUpTicks is how long a fit voter may take to acknowledge what is committed. Distance alone makes none unfit.
func (n *Node) keepUpTicks() uint64 {
	farthest := uint64(0)
	for id := range ids(n.confState.GetVoters()) {
		if n.priorityOf(id) > n.cfg.Priority {
			farthest = max(farthest, n.roundTripTicks(id))
		}
	}
	return uint64(n.cfg.ElectionTicks) + max(electionStepWrites*n.quorumWriteTicks(), farthest)
}

// roundTripTicks is 0 for a member that is not present, and at most Config.SyncLimitTicks.
func (n *Node) roundTripTicks(id member.ID) uint64 {
	if !n.isPresent(id) {
		return 0
	}
	return min(n.ticksOf(n.links[id].roundTripMs()), uint64(n.cfg.SyncLimitTicks))
}

// extendTransfer starts the timeout of a transfer for priority only after the two round trips that it takes. tickLeader allows for
// those of a majority, which may be much nearer than the preferred voter.
func (n *Node) extendTransfer() {
	l, given := &n.leading, n.preference.givenTick
	if l.transferee != 0 && given != 0 && n.ticks-given < 2*n.roundTripTicks(member.ID(l.transferee)) {
		l.transferTick = n.ticks
	}
}

// gaveWayLately reports whether the last transfer for priority has failed, or this member was the leader again soon after it.
func (n *Node) gaveWayLately() bool {
	p := &n.preference
	return p.givenTick != 0 && n.leadTick < p.givenTick+lastingTimeouts*uint64(n.cfg.ElectionTicks)
}

// probationTicks is for how long a voter must have been fit. It doubles while transfers don't last.
func (n *Node) probationTicks() uint64 {
	ticks := probationTimeouts * uint64(n.cfg.ElectionTicks)
	if n.cfg.Priority < 0 {
		ticks = uint64(n.cfg.ElectionTicks)
	}
	if n.gaveWayLately() {
		ticks <<= min(n.preference.failures+1, maxProbationDoublings)
	}
	return ticks
}

// isFit reports whether a voter would keep leadership: it hears a majority, keeps up with the log, and has no reason to give way
// for its disk (disk.go) or its state machine (queue.go).
func (n *Node) isFit(id member.ID) bool {
	r, l, reached := n.reports.from[id], n.links[id], n.preference.older.index
	if !n.isPresent(id) || n.ticks-l.answerTick > uint64(n.cfg.ElectionTicks) || r.busy || r.isolated || n.queue != nil && r.finished < reached {
		return false
	}
	if max(l.diskMs, r.lastWriteMs) > max(n.msOf(uint64(n.cfg.ElectionTicks))/fasterDiskFactor, 2*max(n.diskMs(), n.disk.lastMs)) {
		return false
	}
	fit := false
	n.raw.WithProgress(func(of uint64, _ raft.ProgressType, p tracker.Progress) {
		fit = fit || of == uint64(id) && p.State == tracker.StateReplicate && p.Match >= reached
	})
	return fit
}
