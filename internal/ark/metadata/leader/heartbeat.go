package leader

import (
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/state"
)

// RecordHeartbeat records a heartbeat, and returns for each of its reports whether it may be answered.
func (l *Leader) RecordHeartbeat(p *wire.Heartbeat, from *wire.Peer) ([]bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.state.Cluster()
	if p.Level < f.Level {
		return nil, wire.Refused(wire.Invalid, "the cluster uses feature level %d: upgrade server %d", f.Level, p.Server)
	}
	l.detectRollback(&f, p)
	if p.CopiesAtMs > l.copiesAtMs {
		l.copies, l.copiesAtMs = p.Copies, p.CopiesAtMs
	}
	l.noteAccess(&f, p.Access)
	l.backups.noteReported(p.Server, p.Backup)
	l.noteSpace(&f, p)
	report := &serverReport{*p, time.Now(), *from}
	report.Reports = nil
	l.seen[p.Server] = report
	now, vitals := l.now(), p.Vitals
	vitals.DelayMs = p.DelayMs
	l.faults.detector.Heard(now, p.Server, vitals)
	if l.rolledBack.Load() {
		return nil, state.ErrRestored
	}
	for i, d := range p.Disks {
		l.coordinator.RenewReportSet(now, topology.SlotOf(p.Server, uint8(i)), d.ReportSet)
		if d.Mark > l.marks[d.Disk] && d.Disk != 0 {
			l.marks[d.Disk], l.unsaved[d.Disk] = d.Mark, d.Mark
		}
	}
	heard := make([]bool, len(p.Reports))
	for i, r := range p.Reports {
		heard[i], l.reported[r.Target] = l.coordinator.Observe(now, r), true
	}
	return heard, nil
}

// noteSpace takes the disks' free space. If that blocks a disk's writes or unblocks them, its chains report again, and
// so learn of it. l.mu is held.
func (l *Leader) noteSpace(f *topology.Cluster, p *wire.Heartbeat) {
	for i := range p.Disks {
		slot := topology.SlotOf(p.Server, uint8(i))
		if !l.pressure.note(slot, &p.Disks[i], p.Starved) {
			continue
		}
		for k := range f.Chains {
			if f.Chains[k].ReceivesWrites(topology.TargetOf(uint32(k), slot)) {
				l.coordinator.DropReportSets(&f.Chains[k])
			}
		}
	}
}

// saveMarks proposes the watermarks that have risen.
func (l *Leader) saveMarks() {
	l.mu.Lock()
	marks := l.unsaved
	l.unsaved = make(map[uint64]uint64)
	l.mu.Unlock()
	if len(marks) > 0 {
		l.propose(&wire.Command{Op: wire.OpSetWatermarks, Marks: marks})
	}
}

// AnswerHeartbeat builds the response to a recorded heartbeat. The caller has confirmed the leadership since.
func (l *Leader) AnswerHeartbeat(p *wire.Heartbeat, heard []bool) (*wire.HeartbeatResponse, error) {
	if l.ctx.Err() != nil {
		return nil, wire.Refused(wire.NotLeader, "this metadata server is no longer the leader")
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.state.Cluster()
	l.coordinator.Policy = l.settings(&f)
	now, ok := l.clock.issue()
	if !ok || l.rolledBack.Load() {
		return nil, wire.Refused(wire.NotReady, "this metadata server has only just become the leader")
	}
	a := &wire.HeartbeatResponse{
		Time: now, Changes: l.state.Lineage().Changes, ExtraLeaseMs: l.leases.granted, Reclaimable: l.awaitsSpace(),
		Unready: l.unready(p.Server), SpeedTest: l.faults.verdict.SpeedTest,
	}
	for _, d := range p.Disks {
		if mark := l.marks[d.Disk]; mark > d.Mark {
			if a.Marks == nil {
				a.Marks = make(map[uint64]uint64)
			}
			a.Marks[d.Disk] = mark
		}
	}
	for i, r := range p.Reports {
		if heard[i] && int(r.Target.Chain()) < len(f.Chains) {
			l.answerReport(&f.Chains[r.Target.Chain()], r, a)
		}
	}
	a.ReportSets = l.reportSets(&f, p, heard)
	return a, nil
}

// unready returns why a rolling restart must not continue after a server; empty if it may. l.mu is held.
func (l *Leader) unready(id uint16) string {
	switch {
	case l.isLeftOut(id):
		return "its metadata is not up to date: check its Raft port and its --data-dir"
	case l.coordinator.Excludes(topology.Exclusion{Server: id, Disk: topology.AllDisks}):
		return "it is excluded from its chains: see gopherwood ark status"
	}
	return ""
}

// answerReport adds the response for one target. l.mu is held.
func (l *Leader) answerReport(c *topology.Chain, r topology.Report, a *wire.HeartbeatResponse) {
	switch {
	case !l.coordinator.MayGrantLease(c, r.Target) && !l.coordinator.IsStray(c, r.Target):
	case c.Version != r.Chain:
		a.Chains, a.For = append(a.Chains, *c), append(a.For, r.Target)
	default:
		a.Unchanged = append(a.Unchanged, r.Target)
		if l.coordinator.ShouldDiscard(l.now(), c, r.Target) {
			a.Discard = append(a.Discard, r.Target)
		}
	}
	if slices.ContainsFunc(c.Members, l.blocksWrites) {
		a.Full = append(a.Full, c.ID)
	}
}

// reportSets confirms the report set IDs that disks have sent, and assigns one to each disk whose reports are steady. l.mu
// is held.
func (l *Leader) reportSets(f *topology.Cluster, p *wire.Heartbeat, heard []bool) []uint64 {
	numbers, next := make([]uint64, len(p.Disks)), 0
	for i, d := range p.Disks {
		slot, first := topology.SlotOf(p.Server, uint8(i)), next
		for next < len(p.Reports) && p.Reports[next].Target.Slot() == slot { // they are in the order of the disks
			next++
		}
		switch {
		case next > first && !slices.Contains(heard[first:next], false):
			l.lastReportSet++
			numbers[i] = l.coordinator.RegisterReportSet(l.now(), f, p.Reports[first:next], l.lastReportSet)
		case l.coordinator.HasReportSet(slot, d.ReportSet):
			numbers[i] = d.ReportSet
		}
	}
	return numbers
}

// blocksWrites reports whether a member's disk has no room for them. l.mu is held.
func (l *Leader) blocksWrites(m topology.Member) bool {
	return m.State <= topology.Syncing && l.pressure.isBlocked(m.Target.Slot())
}
