package node

import (
	"iter"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// instant is the time, and what Raft says at that time. The parts of a Node (measurements, clock, preference and
// blockage) own their state, take an instant and return decisions. They cannot reach the Node.
type instant struct {
	pace
	roster
	tick     uint64
	monoMs   int64
	lead     member.ID
	term     uint64
	leadTick uint64 // of the last change of leader or term
	priority int    // this member's
}

func (n *Node) now() instant {
	c := &n.cfg
	return instant{
		pace:   pace{c.TickUs, uint64(c.HeartbeatTicks), uint64(c.ElectionTicks), uint64(c.SyncLimitTicks)},
		roster: n.roster(),
		tick:   n.ticks, monoMs: n.clock.monoMs, lead: n.lead, term: n.term, leadTick: n.leadTick, priority: c.Priority,
	}
}

func (now instant) leads() bool { return now.lead == now.self }

// pace is the length of a tick, and the timeouts in ticks.
type pace struct {
	tickUs                         int64
	heartbeat, election, syncLimit uint64
}

func (p pace) msOf(ticks uint64) int64 { return int64(ticks) * p.tickUs / 1000 }

func (p pace) ticksOf(ms int64) uint64 { return uint64(ms * 1000 / p.tickUs) }

// reportTicks is the longest time between two reports.
func (p pace) reportTicks() uint64 { return min(p.election, reportHeartbeats*p.heartbeat) }

// roster is the membership as of the last applied change.
type roster struct {
	self    member.ID
	conf    *pb.ConfState
	members []peer.Member
}

func (n *Node) roster() roster { return roster{n.cfg.RaftID, n.confState, n.state.members} }

// voters leaves out those of an outgoing configuration.
func (r roster) voters() iter.Seq[member.ID] { return ids(r.conf.GetVoters()) }

// majority reports whether the voters for which holds is true are a majority of each half of the configuration.
func (r roster) majority(holds func(member.ID) bool) bool {
	for _, half := range [][]uint64{r.conf.GetVoters(), r.conf.GetVotersOutgoing()} {
		count := 0
		for id := range ids(half) {
			if holds(id) {
				count++
			}
		}
		if len(half) > 0 && count <= len(half)/2 {
			return false
		}
	}
	return true
}

func (r roster) isVoter() bool {
	own := uint64(r.self)
	return slices.Contains(r.conf.GetVoters(), own) || slices.Contains(r.conf.GetVotersOutgoing(), own)
}

func (r roster) onlyVoter() bool {
	return len(r.conf.GetVoters()) == 1 && len(r.conf.GetVotersOutgoing()) == 0
}

func (r roster) isSoleVoter() bool { return r.onlyVoter() && r.isVoter() }

func (r roster) isMember(id member.ID) bool {
	return slices.ContainsFunc(r.members, func(m peer.Member) bool { return m.RaftID == id })
}

func (r roster) votersOf(server uint16) []member.ID {
	var voters []member.ID
	for id := range r.voters() {
		if id.Server() == server {
			voters = append(voters, id)
		}
	}
	return voters
}

// hasRoomFor reports whether a server may join. Learners never take the room of one that replaces a voter.
func (r roster) hasRoomFor(server uint16) bool {
	if len(r.votersOf(server)) > 0 {
		return len(r.members) < maxReports
	}
	known := slices.ContainsFunc(r.members, func(m peer.Member) bool { return m.ServerID == server })
	return len(r.members) < maxMembers && (known || r.guests() < maxGuests)
}

// guests counts the learners that are neither observers nor on the way to become voters.
func (r roster) guests() int {
	count := 0
	for i := range r.members {
		if r.isGuest(&r.members[i]) {
			count++
		}
	}
	return count
}

func (r roster) isGuest(m *peer.Member) bool {
	return m.Learner && !m.Observer && len(r.votersOf(m.ServerID)) == 0
}

// observes reports whether a server that joins stays a learner. What the ensemble knows of it counts for more than what
// it says itself.
func (r roster) observes(m *peer.Member) bool {
	for _, k := range r.members {
		if k.ServerID == m.ServerID {
			return k.Observer
		}
	}
	return m.Observer
}
