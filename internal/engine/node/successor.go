package node

import (
	"cmp"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"gopherwood/internal/member"
)

// Transfer hands leadership to the best connected voter: one that answers heartbeats, then the highest priority that has
// caught up, and then the one that has applied most, or whose log is longest. It reports false if there is none, or if this replica does not lead.
func (n *Node) Transfer() bool { return n.transferAmong(func(member.ID) bool { return true }) }

// TransferTo is Transfer to a voter of that server, if it is connected.
func (n *Node) TransferTo(server uint16) bool {
	return n.transferAmong(func(id member.ID) bool { return id.Server() == server })
}

// successor is a voter that could take over leadership.
type successor struct {
	id         member.ID
	responsive int    // 1 or 0
	priority   int    // below all others unless it has caught up
	finished   uint64 // 0 without an Applier: then the length of the log says more than a report does
	match      uint64
}

// compare orders successors; ties go to the lower id.
func (s successor) compare(o successor) int {
	return cmp.Or(cmp.Compare(s.responsive, o.responsive), cmp.Compare(s.priority, o.priority), cmp.Compare(s.finished, o.finished), cmp.Compare(s.match, o.match), cmp.Compare(o.id, s.id))
}

func (n *Node) transferAmong(may func(id member.ID) bool) bool {
	if n.lead != n.cfg.RaftID {
		return false
	}
	if s := n.raw.BasicStatus(); s.LeadTransferee != raft.None && may(member.ID(s.LeadTransferee)) && n.connected[member.ID(s.LeadTransferee)] {
		return true // tickLeader ends it if it takes too long
	}
	var best successor
	for number, p := range n.raw.Status().Progress { // the choice does not depend on the order
		s := successor{id: member.ID(number), match: p.Match}
		report := n.reports.from[s.id]
		if s.id == n.cfg.RaftID || p.IsLearner || !may(s.id) || !n.connected[s.id] || p.State == tracker.StateSnapshot || report.busy {
			continue
		}
		if n.responsive(s.id) {
			s.responsive = 1
		}
		if s.priority = -MaxPriority - 1; p.State == tracker.StateReplicate && p.Match >= n.preference.older.index {
			s.priority = report.priority
		}
		if n.queue != nil {
			s.finished = report.finished
		}
		if best.id == 0 || s.compare(best) > 0 {
			best = s
		}
	}
	if best.id == 0 {
		return false
	}
	n.raw.TransferLeader(uint64(best.id))
	return true
}

// responsive reports whether a member has answered a recent heartbeat on its present connection. One that loads its
// snapshot, or whose loop is blocked, is connected and has a complete log, but could not take over.
func (n *Node) responsive(id member.ID) bool {
	tick, answered := n.answered[id]
	return answered && n.ticks-tick <= responsiveHeartbeats*uint64(n.cfg.HeartbeatTicks)
}
