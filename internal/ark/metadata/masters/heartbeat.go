package masters

import (
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// serverReport is what a storage server reported in its last heartbeat.
type serverReport struct {
	at      time.Time
	disks   []wire.DiskState
	level   uint16
	delayMs int64
	deleted []string
	rack    string
	peer    wire.Peer
	syncMs  []int64

	metadataLow     bool
	metadataTight   bool
	metadataMissing uint64
	certificates    []wire.CertificateProblem
	backup          wire.StoredBackup
}

func (s *serverReport) up() bool { return s != nil && time.Since(s.at) < SilentAfter }

// mayBeUp reports whether a server is up, or this leader is too new to tell. The caller holds l.mu.
func (l *leader) mayBeUp(id uint16) bool { return l.seen[id].up() || time.Since(l.began) < SilentAfter }

// recordHeartbeat records a heartbeat, and returns for each of its reports whether it may be answered.
func (l *leader) recordHeartbeat(p *wire.Heartbeat, from *wire.Peer) ([]bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f, _ := l.m.state.currentCluster()
	if p.Level < f.Level {
		return nil, wire.Refused(wire.Invalid, "the cluster uses feature level %d: upgrade server %d", f.Level, p.Server)
	}
	l.detectRollback(&f, p)
	if p.CopiesAtMs > l.copiesAtMs {
		l.copies, l.copiesAtMs = p.Copies, p.CopiesAtMs
	}
	noteAccess(l, &f, p.Access)
	l.backups.noteReported(p.Server, p.Backup)
	l.noteSpace(&f, p)
	l.seen[p.Server] = &serverReport{
		time.Now(), p.Disks, p.Level, p.DelayMs, p.Deleted, p.Rack, *from, p.Vitals.SyncMs,
		p.MetadataLow, p.MetadataTight, p.MetadataMissing, p.Certificates, p.Backup,
	}
	now, vitals := l.now(), p.Vitals
	vitals.DelayMs = p.DelayMs
	if l.faults.detector.Heard(now, p.Server, vitals); l.rolledBack.Load() {
		return nil, errRestored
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
func (l *leader) noteSpace(f *topology.Cluster, p *wire.Heartbeat) {
	for i := range p.Disks {
		slot := topology.SlotOf(p.Server, uint8(i))
		if !l.rooms.note(slot, &p.Disks[i], p.Starved) {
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
func (l *leader) saveMarks() {
	l.mu.Lock()
	marks := l.unsaved
	l.unsaved = make(map[uint64]uint64)
	l.mu.Unlock()
	if len(marks) > 0 {
		l.propose(&wire.Command{Op: wire.OpSetWatermarks, Marks: marks})
	}
}

// heartbeatResponse builds the response to a heartbeat. ok is false while the leader may not issue cluster time yet.
func (l *leader) heartbeatResponse(p *wire.Heartbeat, heard []bool) (a *wire.HeartbeatResponse, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f, _ := l.m.state.currentCluster()
	l.coordinator.Policy = l.settings(&f)
	a = &wire.HeartbeatResponse{
		ExtraLeaseMs: l.leases.granted, Reclaimable: l.awaitsSpace(),
	}
	a.Unready, a.SpeedTest = l.unready(p.Server), l.faults.verdict.SpeedTest
	a.Changes, _ = l.m.state.changesAndSkipped()
	if a.Time, ok = l.issueTime(); !ok || l.rolledBack.Load() {
		return nil, false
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
	return a, true
}

// unready returns why a rolling restart must not continue after a server; empty if it may. l.mu is held.
func (l *leader) unready(id uint16) string {
	switch {
	case l.group.isLeftOut(id):
		return "its metadata is not up to date: check its Raft port and its --data-dir"
	case l.coordinator.Excludes(topology.Exclusion{Server: id, Disk: topology.AllDisks}):
		return "it is excluded from its chains: see gopherwood ark status"
	}
	return ""
}

// answerReport adds the response for one target. l.mu is held.
func (l *leader) answerReport(c *topology.Chain, r topology.Report, a *wire.HeartbeatResponse) {
	switch {
	case !l.coordinator.MayGrantLease(c, r.Target) && !l.coordinator.IsStray(c, r.Target):
	case c.Version != r.Chain:
		a.Chains, a.For = append(a.Chains, *c), append(a.For, r.Target)
	default:
		if a.Unchanged = append(a.Unchanged, r.Target); l.coordinator.ShouldDiscard(l.now(), c, r.Target) {
			a.Discard = append(a.Discard, r.Target)
		}
	}
	if slices.ContainsFunc(c.Members, l.blocksWrites) {
		a.Full = append(a.Full, c.ID)
	}
}

// reportSets confirms the report set IDs that disks have sent, and assigns one to each disk whose reports are steady. l.mu
// is held.
func (l *leader) reportSets(f *topology.Cluster, p *wire.Heartbeat, heard []bool) []uint64 {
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
func (l *leader) blocksWrites(m topology.Member) bool {
	return m.State <= topology.Syncing && l.rooms.isBlocked(m.Target.Slot())
}
