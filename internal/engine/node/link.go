package node

import (
	"slices"

	"gopherwood/internal/platform/member"
)

// timing is the part of a report that measures its sender.
type timing struct {
	sentMs      int64 // the sender's monotonic clock, plus one; 0: there is no timing
	echoMs      int64 // sentMs of the last report that the sender has received from the receiver; 0: none
	heldMs      int64 // how long ago it received that
	wallMs      int64 // the sender's own wall clock
	diskMs      int64 // see disk.latencyMs
	nextWriteMs int64 // see disk.nextWriteMs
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
	failsTest    bool   // see LinkTested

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

// writeMs is how long the member needs to receive a message, write to its disk and respond.
func (l *link) writeMs() int64 { return l.nextWriteMs + l.roundTripMs() }

// reconnected forgets what belongs to a member's previous connection, and perhaps to its previous process.
func (l *link) reconnected() { l.theirSentMs, l.probe, l.campaignTerm = 0, position{}, 0 }

// measurements are what a member has measured of its own disk, and of its links to the others.
type measurements struct {
	disk disk

	// These are looked up only.
	links     map[member.ID]*link
	connected map[member.ID]bool
	answered  map[member.ID]uint64 // tick of a member's last answer to a heartbeat on its present connection
}

func newMeasurements() measurements {
	return measurements{
		links: make(map[member.ID]*link), connected: make(map[member.ID]bool), answered: make(map[member.ID]uint64),
	}
}

// linkTo returns a member's link, or a throwaway one for a server beyond the bound.
func (m *measurements) linkTo(r roster, id member.ID) *link {
	l := m.links[id]
	if l == nil {
		if l = new(link); len(m.links) < maxReports || r.isMember(id) {
			m.links[id] = l
		}
	}
	return l
}

// timingFor returns the timing of a report to a member.
func (m *measurements) timingFor(now instant, wallMs int64, id member.ID) timing {
	t := timing{sentMs: now.monoMs + 1, wallMs: wallMs}
	t.diskMs, t.nextWriteMs = m.disk.latencyMs(now), m.disk.nextWriteMs(now)
	if l := m.links[id]; l != nil && l.theirSentMs != 0 {
		t.echoMs, t.heldMs = l.theirSentMs, now.monoMs-l.receivedMs
	}
	return t
}

// measure takes the timing of a member's report, and reports whether it had one.
func (m *measurements) measure(now instant, from member.ID, t timing) bool {
	l := m.linkTo(now.roster, from)
	if l.heardTick = now.tick; t.sentMs == 0 {
		return false
	}
	l.theirSentMs, l.receivedMs, l.diskMs, l.nextWriteMs = t.sentMs, now.monoMs, t.diskMs, t.nextWriteMs
	roundTrip := int64(0)
	if t.echoMs != 0 && t.echoMs <= now.monoMs+1 {
		roundTrip = max(0, now.monoMs+1-t.echoMs-t.heldMs)
		copy(l.roundTrips[1:], l.roundTrips[:])
		l.roundTrips[0], l.samples, l.echoedMs = roundTrip, min(l.samples+1, keptRoundTrips), t.echoMs-1
	}
	l.reading = reading{wallMs: t.wallMs + roundTrip/2, errorMs: roundTrip / 2, monoMs: now.monoMs}
	return true
}

// isPresent reports whether another member is connected, and has not missed several reports.
func (m *measurements) isPresent(now instant, id member.ID) bool {
	l := m.links[id]
	return l != nil && m.connected[id] && now.tick-l.heardTick <= missedReports*now.reportTicks()
}

// exchangesReports reports whether another member is present, and has shown that it hears this one.
func (m *measurements) exchangesReports(now instant, id member.ID) bool {
	l := m.links[id]
	return m.isPresent(now, id) && l.samples > 0 &&
		now.monoMs-l.echoedMs <= now.msOf((missedReports+1)*now.reportTicks())+l.roundTripMs()
}

// reaches reports whether this member could lead another one.
func (m *measurements) reaches(now instant, id member.ID) bool {
	return id == now.self || (m.exchangesReports(now, id) && !m.links[id].failsTest)
}

// hasSpokenSinceLeading tells a leader that has stepped down or restarted from one that is frozen.
func (m *measurements) hasSpokenSinceLeading(now instant, id member.ID) bool {
	l := m.links[id]
	return l != nil && l.heardTick > now.leadTick
}

// hasAnswered reports whether a member has responded to this leader within the last election timeout. Raft's own flag
// is cleared at each quorum check.
func (m *measurements) hasAnswered(now instant, id member.ID) bool {
	l := m.links[id]
	return l != nil && l.answerTick > now.leadTick && now.tick-l.answerTick < now.election
}

// responds reports whether a member is this leader, or has responded to it within two election timeouts.
func (m *measurements) responds(now instant, id member.ID) bool {
	l := m.links[id]
	return id == now.self || (l != nil && now.tick-l.answerTick < 2*now.election)
}

// responsive reports whether a member has answered a recent heartbeat on its present connection. One that loads its
// snapshot, or whose loop is blocked, is connected and has a complete log, but could not take over.
func (m *measurements) responsive(now instant, id member.ID) bool {
	tick, answered := m.answered[id]
	return answered && now.tick-tick <= responsiveHeartbeats*now.heartbeat
}

// hasFasterDisk is false for this member itself. One that reports no latency counts as fast.
func (m *measurements) hasFasterDisk(now instant, id member.ID) bool {
	return m.isPresent(now, id) && m.links[id].diskMs*fasterDiskFactor <= m.disk.writeAgeMs(now)
}

// roundTripTicks is 0 for a member that is not present, and at most Config.SyncLimitTicks.
func (m *measurements) roundTripTicks(now instant, id member.ID) uint64 {
	if !m.isPresent(now, id) {
		return 0
	}
	return min(now.ticksOf(m.links[id].roundTripMs()), now.syncLimit)
}

// inTransit reports whether what was sent to a member at sentMs may still be queued in its connection: the member has
// not echoed any later report. Sending a large message again would only make a slow link slower.
func (m *measurements) inTransit(now instant, to member.ID, sentMs int64) bool {
	l := m.links[to]
	return l != nil && sentMs != 0 && l.theirSentMs != 0 && l.echoedMs <= sentMs &&
		now.monoMs-sentMs < now.msOf(now.syncLimit)
}

// quorumConnected reports whether this member and those connected to it are a majority of the voters.
func (m *measurements) quorumConnected(r roster) bool {
	return r.majority(func(id member.ID) bool { return id == r.self || m.connected[id] })
}

// quorumPresent reports whether this member and those that it hears from are a majority of the voters.
func (m *measurements) quorumPresent(now instant) bool {
	return len(now.conf.GetVoters()) > 0 &&
		now.majority(func(id member.ID) bool { return id == now.self || m.isPresent(now, id) })
}

// hasLostQuorum reports whether no majority has responded for two election timeouts. The first responses after
// votersTick, when this member was elected or the voters changed, take a round trip more.
func (m *measurements) hasLostQuorum(now instant, votersTick uint64) bool {
	return !now.majority(func(id member.ID) bool { return m.responds(now, id) }) &&
		now.tick-votersTick >= 2*now.election+now.ticksOf(m.quorumMs(now, 0, (*link).roundTripMs))
}

// quorumMs is the least cost that a majority of the voters does not exceed, or the highest among those present if they
// are no majority. It is at most Config.SyncLimitTicks.
func (m *measurements) quorumMs(now instant, own int64, cost func(*link) int64) int64 {
	costOf := func(id member.ID) (ms int64, present bool) {
		if id == now.self {
			return own, true
		}
		if !m.isPresent(now, id) {
			return 0, false
		}
		return cost(m.links[id]), true
	}
	var costs []int64
	for _, other := range now.members {
		if ms, present := costOf(other.RaftID); present && !other.Learner {
			costs = append(costs, ms)
		}
	}
	slices.Sort(costs)
	enough := own
	for _, enough = range costs {
		if now.majority(func(id member.ID) bool { ms, present := costOf(id); return present && ms <= enough }) {
			break
		}
	}
	return min(enough, now.msOf(now.syncLimit))
}

// quorumWriteTicks is how long a majority needs to receive a message, write to its disks and respond.
func (m *measurements) quorumWriteTicks(now instant) uint64 {
	return now.ticksOf(m.quorumMs(now, m.disk.nextWriteMs(now), (*link).writeMs))
}
