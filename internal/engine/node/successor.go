package node

import (
	"cmp"
	"slices"

	"go.etcd.io/raft/v3/tracker"

	"gopherwood/internal/platform/member"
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
	if to := member.ID(n.raw.BasicStatus().LeadTransferee); to != 0 && may(to) && n.measured.connected[to] {
		return true // tickLeader ends it if it takes too long
	}
	var best successor
	for number, p := range n.raw.Status().Progress { // the choice does not depend on the order
		s := successor{id: member.ID(number), match: p.Match}
		report := n.reports.from[s.id]
		if s.id == n.cfg.RaftID || p.IsLearner || !may(s.id) || !n.measured.connected[s.id] ||
			p.State == tracker.StateSnapshot || report.busy {
			continue
		}
		if n.measured.responsive(n.now(), s.id) {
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

// tickDisk transfers leadership away from a disk that hangs or is full. Heartbeats don't depend on the disk, so its
// member would lead forever.
func (n *Node) tickDisk() {
	now, m := n.now(), &n.measured
	if m.disk.tick(now); !now.leads() || now.tick%now.heartbeat != 0 || n.leading.transferee != 0 {
		return
	}
	outpaced := n.OutpacedTicks() >= now.election
	better := func(id member.ID) bool {
		return m.hasFasterDisk(now, id) && (outpaced || m.couldCommit(now, n.reports.from[id].unreached, n.progressOf))
	}
	if m.disk.records > 0 && now.tick-m.disk.beganTick >= now.election && n.transferAmong(better) {
		n.log.Warn("a write to the Raft log is stalled, and the other servers' disks are faster; transferring leadership",
			"stalled_ms", m.disk.writeAgeMs(now))
	}
}

// couldCommit reports whether a voter that reaches all but unreached has a majority without this leader, of members
// that have stored more, or that this leader has lost for so long that the voter would have noticed their death.
func (m *measurements) couldCommit(now instant, unreached []member.ID,
	progressOf func(member.ID) (tracker.Progress, bool)) bool {
	own, _ := progressOf(now.self)
	return now.majority(func(id member.ID) bool {
		progress, _ := progressOf(id)
		answerTick := cmp.Or(m.links[id], &link{}).answerTick
		lost := now.tick-max(answerTick, now.leadTick) > (missedReports+2)*now.reportTicks()
		return id != now.self && !slices.Contains(unreached, id) &&
			(lost || progress.Match > own.Match && m.hasFasterDisk(now, id))
	})
}

// OutpacedTicks is how long a write to this member's log has been in flight, if the others can serve without this
// member: they have committed what it could not write, and a majority of the voters is present with much faster disks.
// Otherwise it is 0, as when all disks stall at once.
func (n *Node) OutpacedTicks() uint64 {
	now, m := n.now(), &n.measured
	if m.disk.records == 0 {
		return 0
	}
	last, err := n.storage.LastIndex()
	if err != nil || n.KnownCommit() <= last ||
		!now.majority(func(id member.ID) bool { return m.hasFasterDisk(now, id) }) {
		return 0
	}
	return now.tick - m.disk.beganTick
}

// tickPreference transfers leadership to a voter with a higher priority. The leader calls it once per heartbeat.
func (n *Node) tickPreference() {
	now, m, p := n.now(), &n.measured, &n.preference
	p.sample(now, m, &n.reports, n.hard.GetCommit())
	if l := &n.leading; l.transferee != 0 && p.extendsTransfer(now, m, member.ID(l.transferee)) {
		l.transferTick = now.tick
	}
	served := func(id member.ID) bool {
		return id == now.self || (m.exchangesReports(now, id) && n.blockage.serves(now, m, id))
	}
	var candidates []candidate
	for id := range now.voters() {
		r := n.reports.from[id]
		c := candidate{id: id, priority: n.reports.priorityOf(now, id)}
		if c.priority > now.priority {
			progress, _ := n.progressOf(id)
			c.fit = p.isFit(now, m, id, &r, progress) && (n.queue == nil || r.finished >= p.older.index)
		}
		if i := slices.IndexFunc(r.unreached, served); i >= 0 {
			c.cutsOff = r.unreached[i]
		}
		candidates = append(candidates, c)
	}
	best := p.choose(now, candidates)
	if best.id == 0 || !n.intake.ready || n.held || n.changing() || n.joint() || n.leading.transferee != 0 {
		return
	}
	if n.transferAmong(func(id member.ID) bool { return id == best.id }) {
		n.log.Info("transferring leadership to a server with a higher priority",
			"to", best.id.Number(), "priority", best.priority)
		p.gaveWay(now)
	}
}
