package node

import (
	"log/slog"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"gopherwood/internal/platform/member"
)

// Priorities (Config.Priority) decide among the voters that could lead; they never keep the ensemble without a leader.
//
//   - A leader transfers leadership to the voter with the highest priority above its own that has been fit for a while.
//   - Voters campaign in the order of their priorities (elect.go, ballot.go), and successors are chosen by it (successor.go).
//   - A voter with a negative priority stands back while another one may win.

// preference is a member's part in that.
type preference struct {
	log *slog.Logger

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
	commit     uint64             // when it was lost, or at the last resumesCampaign
	behind     map[member.ID]bool // candidates whose logs are behind this member's; looked up only
	early      []earlyPreVote     // at most one of each member
}

// earlyPreVote is a pre-vote that has arrived while this member still followed a leader.
type earlyPreVote struct {
	request *pb.Message
	tick    uint64
}

// isStale reports whether the leader has outlived the pre-vote: no member takes longer than that to miss it.
func (e earlyPreVote) isStale(now instant) bool {
	return e.request.GetTerm() != now.term+1 || now.tick-e.tick > 2*now.election
}

// priorityOf is 0 for a member that has not reported one.
func (rs *reports) priorityOf(now instant, id member.ID) int {
	if id == now.self {
		return now.priority
	}
	return rs.from[id].priority
}

// precedes reports whether a voter comes before this member among candidates with equal logs.
func (rs *reports) precedes(now instant, id member.ID) bool {
	theirs := rs.priorityOf(now, id)
	return theirs > now.priority || (theirs == now.priority && id < now.self)
}

// leaderChanged is called when the leader or the term has changed; now still has the previous ones. handed is the
// commit index that Raft has handed out, and commit its own.
func (p *preference) leaderChanged(now instant, handed, commit uint64) {
	if p.fitSince, p.behind = nil, nil; now.lead != 0 {
		p.lostLeader = now.lead
	}
	p.older = commitSample{handed, now.tick}
	p.newer, p.commit = p.older, commit
}

// standsBack reports whether this member's negative priority has it leave the election to another voter.
func (p *preference) standsBack(now instant, m *measurements, rs *reports) bool {
	if now.priority >= 0 ||
		now.tick-now.leadTick > standBackTimeouts*now.election+2*electionStepWrites*m.quorumWriteTicks(now) {
		return false
	}
	for id := range now.voters() {
		if rs.priorityOf(now, id) > now.priority && m.connected[id] && !p.seemsBehind(now, rs, id) &&
			(id != p.lostLeader || m.hasSpokenSinceLeading(now, id)) {
			return true
		}
	}
	return false
}

// seemsBehind reports whether a voter's log is behind this member's, or it may never tell: one with a negative priority stands
// back for a higher candidate whose log is behind, unless its own is longer, and then it campaigns anyway.
func (p *preference) seemsBehind(now instant, rs *reports, id member.ID) bool {
	priority := rs.priorityOf(now, id)
	for candidate := range now.voters() {
		if p.behind[candidate] && (candidate == id || (priority < 0 && rs.priorityOf(now, candidate) > priority)) {
			return true
		}
	}
	return false
}

// noteBehind takes a candidate that this member's vote is denied to.
func (p *preference) noteBehind(id member.ID) {
	if p.behind == nil {
		p.behind = make(map[member.ID]bool)
	}
	p.behind[id] = true
}

// keepPreVote saves the pre-vote of a candidate that may have missed the leader a moment before this member does. Raft ignores it.
// Any other voter makes up for that with its own campaign, but one that stands back would wait for the candidate's next.
func (p *preference) keepPreVote(now instant, m *pb.Message) {
	if now.priority >= 0 || now.lead == 0 || !now.isMember(member.ID(m.GetFrom())) {
		return
	}
	p.early = slices.DeleteFunc(p.early, func(e earlyPreVote) bool {
		return e.request.GetFrom() == m.GetFrom() || e.isStale(now)
	})
	p.early = append(p.early, earlyPreVote{m, now.tick})
}

// takePreVotes returns the saved pre-votes, and forgets them.
func (p *preference) takePreVotes() (early []earlyPreVote) {
	early, p.early = p.early, nil
	return early
}

// resumesCampaign reports whether a member without a leader has to campaign again. A refusal that raises the commit
// index ends a campaign (learnCommitted), though the others may have supported it. The voter that has refused would win
// instead, unless it stands back.
func (p *preference) resumesCampaign(now instant, rs *reports, commit uint64) bool {
	if commit <= p.commit {
		return false
	}
	p.commit = commit
	for id := range now.voters() {
		if rs.priorityOf(now, id) < min(now.priority, 0) {
			return true
		}
	}
	return false
}

// sample takes the leader's commit index. A fit voter reaches it within an election timeout and the time that a write
// takes; distance alone makes none unfit.
func (p *preference) sample(now instant, m *measurements, rs *reports, commit uint64) {
	farthest := uint64(0)
	for id := range now.voters() {
		if rs.priorityOf(now, id) > now.priority {
			farthest = max(farthest, m.roundTripTicks(now, id))
		}
	}
	if now.tick-p.newer.tick >= now.election+max(electionStepWrites*m.quorumWriteTicks(now), farthest) {
		p.older, p.newer = p.newer, commitSample{commit, now.tick}
	}
}

// isFit reports whether a voter would keep leadership: it hears a majority, keeps up with the log, and has no reason to
// give way for its disk or its state machine.
func (p *preference) isFit(now instant, m *measurements, id member.ID, r *report, progress tracker.Progress) bool {
	l := m.links[id]
	if !m.isPresent(now, id) || now.tick-l.answerTick > now.election || r.busy || r.isolated {
		return false
	}
	slowMs := max(now.msOf(now.election)/fasterDiskFactor, 2*max(m.disk.latencyMs(now), m.disk.lastMs))
	return max(l.diskMs, r.lastWriteMs) <= slowMs &&
		progress.State == tracker.StateReplicate && progress.Match >= p.older.index
}

// candidate is a voter, as the leader sees it.
type candidate struct {
	id       member.ID
	priority int
	fit      bool      // it has a higher priority than the leader, and would keep leadership
	cutsOff  member.ID // a voter that this leader reaches and the candidate does not; 0: none
}

// choose returns the voter that the leader should give way to now, or the zero value.
func (p *preference) choose(now instant, voters []candidate) candidate {
	best, highestFit, probation := candidate{priority: now.priority}, now.priority, p.probationTicks(now)
	for _, c := range voters {
		if !c.fit {
			delete(p.fitSince, c.id)
			continue
		}
		if p.fitSince == nil {
			p.fitSince = make(map[member.ID]uint64)
		}
		if p.fitSince[c.id] == 0 {
			p.fitSince[c.id] = now.tick
		}
		if c.cutsOff != 0 {
			p.explainWithheld(now, c)
			continue // its probation goes on, since the other voter may have just returned
		}
		highestFit = max(highestFit, c.priority)
		if c.priority > best.priority && now.tick-p.fitSince[c.id] >= probation {
			best = c
		}
	}
	if best.id == 0 || (highestFit > best.priority && now.tick-p.fitSince[best.id] < 2*probation) {
		return candidate{} // if a better one is on probation, waiting saves a transfer
	}
	return best
}

// explainWithheld logs now and then that only a broken link keeps a preferred voter from leading.
func (p *preference) explainWithheld(now instant, c candidate) {
	if now.tick-p.fitSince[c.id] < 2*p.probationTicks(now) ||
		(p.toldTick != 0 && now.tick-p.toldTick < withheldLogTimeouts*now.election) {
		return
	}
	p.toldTick = now.tick
	p.log.Warn("a server with a higher priority does not get leadership, because it cannot reach another voter; "+
		blockedRemedy, "preferred", c.id.Number(), "unreachable", c.cutsOff.Number())
}

// gaveWay records that a transfer for priority has begun.
func (p *preference) gaveWay(now instant) {
	if p.failures++; !p.gaveWayLately(now) {
		p.failures = 0
	}
	p.givenTick, p.fitSince = now.tick, nil
}

// extendsTransfer reports whether a transfer for priority is within the two round trips that it takes, so that its
// timeout has not started. tickLeader allows for those of a majority, which may be much nearer than the preferred
// voter.
func (p *preference) extendsTransfer(now instant, m *measurements, to member.ID) bool {
	return p.givenTick != 0 && now.tick-p.givenTick < 2*m.roundTripTicks(now, to)
}

// gaveWayLately reports whether the last transfer for priority has failed, or this member was the leader again soon after it.
func (p *preference) gaveWayLately(now instant) bool {
	return p.givenTick != 0 && now.leadTick < p.givenTick+lastingTimeouts*now.election
}

// probationTicks is for how long a voter must have been fit. It doubles while transfers don't last.
func (p *preference) probationTicks(now instant) uint64 {
	ticks := probationTimeouts * now.election
	if now.priority < 0 {
		ticks = now.election
	}
	if p.gaveWayLately(now) {
		ticks <<= min(p.failures+1, maxProbationDoublings)
	}
	return ticks
}
