package node

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"gopherwood/internal/member"
	"gopherwood/internal/planted"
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

	// Of the transfers that this member has begun, in any term.
	givenTick uint64 // of the last; 0: none
	failures  uint   // in a row, after which the preferred voter did not lead for long

	// Without a leader.
	lostLeader member.ID
	behind     map[member.ID]bool // candidates whose logs are behind this member's; looked up only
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
	p.newer = p.older
}

// standsBack reports whether this member leaves the election to the others.
func (n *Node) standsBack() bool {
	if n.cfg.Priority >= 0 || planted.TieBreakerCampaigns.On() ||
		n.ticks-n.leadTick > standBackTimeouts*uint64(n.cfg.ElectionTicks)+2*electionStepWrites*n.quorumWriteTicks() {
		return false
	}
	for id := range ids(n.confState.GetVoters()) {
		if p := &n.preference; n.priorityOf(id) > n.cfg.Priority && n.connected[id] && !p.behind[id] && (id != p.lostLeader || n.hasSpokenSinceLeading(id)) {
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

// tickPreference is the leader's, once per heartbeat.
func (n *Node) tickPreference() {
	p := &n.preference
	if n.ticks-p.newer.tick >= uint64(n.cfg.ElectionTicks)+electionStepWrites*n.quorumWriteTicks() {
		p.older, p.newer = p.newer, commitSample{n.hard.GetCommit(), n.ticks}
	}
	best, bestPriority := member.ID(0), n.cfg.Priority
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
		if priority > bestPriority && n.ticks-p.fitSince[id] >= n.probationTicks() {
			best, bestPriority = id, priority
		}
	}
	if best == 0 || !n.intake.ready || n.held || n.changing() || n.joint() || n.leading.transferee != 0 {
		return
	}
	if n.transferAmong(func(id member.ID) bool { return id == best }) {
		n.log.Info("transferring leadership to a server with a higher priority", "to", best.Number(), "priority", bestPriority)
		if p.failures++; !n.gaveWayLately() {
			p.failures = 0
		}
		p.givenTick, p.fitSince = n.ticks, nil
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
		ticks <<= min(n.preference.failures, maxProbationDoublings)
	}
	return ticks
}

// isFit reports whether a voter would keep leadership: it hears a majority, keeps up with the log, and has no reason to give way
// for its disk (disk.go) or its state machine (queue.go).
func (n *Node) isFit(id member.ID) bool {
	if planted.PriorityAtAnyCost.On() {
		return n.connected[id]
	}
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
