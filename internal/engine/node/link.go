package node

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"gopherwood/internal/member"
)

// timing is the part of a report that measures its sender. Members of versions up to 0.3.0 send none.
type timing struct {
	sentMs      int64 // the sender's monotonic clock, plus one; 0: there is no timing
	echoMs      int64 // sentMs of the last report that the sender has received from the receiver; 0: none
	heldMs      int64 // how long ago it received that
	wallMs      int64 // the sender's own wall clock
	diskMs      int64 // see Node.diskMs
	nextWriteMs int64 // see Node.nextWriteMs
}

// link is what this member has measured of another one. Times are on this member's monotonic clock.
type link struct {
	heardTick  uint64 // of its last message
	answerTick uint64 // of its last response to this member as the leader

	theirSentMs, receivedMs int64 // of its last report on this connection, to be echoed
	echoedMs                int64 // it has received what this member sent before that time
	diskMs, nextWriteMs     int64
	roundTrips              [keptRoundTrips]int64 // the last samples, newest first
	samples                 int                   // how many of them are set
	reading                 reading               // of its wall clock

	campaignTerm uint64 // the highest that it has asked for votes in; it leads no earlier term any more
	exportTick   uint64 // it gets no export before this tick
	passage      passage
	failsTest    bool // see LinkTested

	probe       position // after which the last large MsgApp to it began
	probeSentMs int64
}

// roundTripMs is the shortest recent sample: a longer one may have waited for a busy or paused process.
func (l *link) roundTripMs() int64 {
	if l.samples == 0 {
		return 0
	}
	return slices.Min(l.roundTrips[:l.samples])
}

// linkTo returns a member's link, or a throwaway one for a server beyond the bound.
func (n *Node) linkTo(id member.ID) *link {
	l := n.links[id]
	if l == nil {
		if l = new(link); len(n.links) < maxReports || n.isMember(id) {
			n.links[id] = l
		}
	}
	return l
}

// reconnected forgets what belongs to a member's previous connection, and perhaps to its previous process.
func (l *link) reconnected() { l.theirSentMs, l.probe, l.campaignTerm = 0, position{}, 0 }

func (n *Node) timingFor(id member.ID) timing {
	t := timing{sentMs: n.clock.monoMs + 1, wallMs: n.clock.wallMs, diskMs: n.diskMs(), nextWriteMs: n.nextWriteMs()}
	if l := n.links[id]; l != nil && l.theirSentMs != 0 {
		t.echoMs, t.heldMs = l.theirSentMs, n.clock.monoMs-l.receivedMs
	}
	return t
}

func (n *Node) measure(from member.ID, t timing) {
	l, now := n.linkTo(from), n.clock.monoMs
	if l.heardTick = n.ticks; t.sentMs == 0 {
		return
	}
	l.theirSentMs, l.receivedMs, l.diskMs, l.nextWriteMs = t.sentMs, now, t.diskMs, t.nextWriteMs
	roundTrip := int64(0)
	if t.echoMs != 0 && t.echoMs <= now+1 {
		roundTrip = max(0, now+1-t.echoMs-t.heldMs)
		copy(l.roundTrips[1:], l.roundTrips[:])
		l.roundTrips[0], l.samples, l.echoedMs = roundTrip, min(l.samples+1, keptRoundTrips), t.echoMs-1
	}
	l.reading = reading{wallMs: t.wallMs + roundTrip/2, errorMs: roundTrip / 2, monoMs: now}
	n.reviewClock()
}

// isPresent reports whether another member is connected, and has not missed several reports.
func (n *Node) isPresent(id member.ID) bool {
	l := n.links[id]
	return l != nil && n.connected[id] && n.ticks-l.heardTick <= missedReports*n.reportTicks()
}

// exchangesReports reports whether another member is present, and has shown that it hears this one.
func (n *Node) exchangesReports(id member.ID) bool {
	l := n.links[id]
	return n.isPresent(id) && l.samples > 0 &&
		n.clock.monoMs-l.echoedMs <= n.msOf((missedReports+1)*n.reportTicks())+l.roundTripMs()
}

// MayTakeOver reports whether this follower could be asked to replace a running leader. The owner then tests its links.
func (n *Node) MayTakeOver() bool {
	return n.lead != n.cfg.RaftID && n.isVoter() &&
		(len(n.blockage.blocked) > 0 || (n.lead != 0 && n.cfg.Priority > n.priorityOf(n.lead)))
}

// LinkTested says whether the link to a voter has carried large packets.
func (n *Node) LinkTested(to member.ID, passed bool) {
	n.linkTo(to).failsTest, n.reports.due = !passed, true
}

// reaches reports whether this member could lead another one.
func (n *Node) reaches(id member.ID) bool {
	return id == n.cfg.RaftID || (n.exchangesReports(id) && !n.links[id].failsTest)
}

// QuorumPresent reports whether this member and those that it hears from are a majority of the voters.
func (n *Node) QuorumPresent() bool {
	return len(n.confState.GetVoters()) > 0 && n.majority(func(id member.ID) bool { return id == n.cfg.RaftID || n.isPresent(id) })
}

// quorumMs is the least cost that a majority of the voters does not exceed, or the highest among those present if they
// are no majority. It is at most Config.SyncLimitTicks.
func (n *Node) quorumMs(own int64, cost func(*link) int64) int64 {
	costOf := func(id member.ID) (ms int64, present bool) {
		if id == n.cfg.RaftID {
			return own, true
		}
		if !n.isPresent(id) {
			return 0, false
		}
		return cost(n.links[id]), true
	}
	var costs []int64
	for _, m := range n.state.members {
		if ms, present := costOf(m.RaftID); present && !m.Learner {
			costs = append(costs, ms)
		}
	}
	slices.Sort(costs)
	enough := own
	for _, enough = range costs {
		if n.majority(func(id member.ID) bool { ms, present := costOf(id); return present && ms <= enough }) {
			break
		}
	}
	return min(enough, n.msOf(uint64(n.cfg.SyncLimitTicks)))
}

// quorumWriteTicks is how long a majority needs to receive a message, write to its disks and respond.
func (n *Node) quorumWriteTicks() uint64 {
	return n.ticksOf(n.quorumMs(n.nextWriteMs(), func(l *link) int64 { return l.nextWriteMs + l.roundTripMs() }))
}

// inTransit reports whether what was sent to a member at sentMs may still be queued in its connection: the member has
// not echoed any later report. Sending a large message again would only make a slow link slower.
func (n *Node) inTransit(to member.ID, sentMs int64) bool {
	l := n.links[to]
	return l != nil && sentMs != 0 && l.theirSentMs != 0 && l.echoedMs <= sentMs && n.clock.monoMs-sentMs < n.msOf(uint64(n.cfg.SyncLimitTicks))
}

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
	if l.probe == after && n.inTransit(to, l.probeSentMs) {
		n.raw.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
			probing = probing || id == m.GetTo() && p.State == tracker.StateProbe
		})
	}
	if !probing {
		l.probe, l.probeSentMs = after, n.clock.monoMs
	}
	return probing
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
		if n.clock.monoMs-n.origin.largeSentMs < queuedSyncLimits*n.msOf(uint64(n.cfg.SyncLimitTicks)) {
			n.origin.progressTick = n.ticks // its commit may be queued too, and a copy would delay later commands
		}
		n.step(&pb.Message{Type: pb.MsgHeartbeat.Enum(), From: &s.Lead, To: &n.own, Term: s.Term}) // without a context it confirms no read
	}
}

func (n *Node) msOf(ticks uint64) int64 { return int64(ticks) * n.cfg.TickUs / 1000 }

func (n *Node) ticksOf(ms int64) uint64 { return uint64(ms * 1000 / n.cfg.TickUs) }
