package storage

import (
	"context"
	"errors"
	"time"

	"gopherwood/internal/ark/masters"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/planted"
)

// beat tells the master that leads how the targets are, again and again. An answer lets them go on for a lease, counted
// from when the report was sent.
func (s *Server) beat() {
	clock := time.NewTicker(beatEvery)
	defer clock.Stop()
	usual, patient := make(chan struct{}, beatsAtOnce), make(chan struct{}, 1)
	start := func(slots chan struct{}, timeout time.Duration) bool {
		select {
		case slots <- struct{}{}:
			s.tasks.Go(func() {
				defer func() { <-slots }()
				s.report(timeout)
			})
			return true
		default: // nobody answers
			return false
		}
	}
	for {
		if !start(patient, 2*masters.MaxLease) { // one outlasts its lease, to find out that leases are too short
			start(usual, s.trips.lease())
		}
		select {
		case <-clock.C:
		case <-s.ctx.Done():
			return
		}
	}
}

func (s *Server) report(timeout time.Duration) {
	p := s.pulse()
	for _, t := range s.all() {
		if t.disk.trouble() == nil {
			p.Reports = append(p.Reports, t.report())
		}
	}
	sent := s.now()
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	a := &wire.Heard{}
	if s.cfg.Chart.Lead(ctx, wire.Beat, p, a) != nil {
		return // the next one may be answered
	}
	s.trips.add(sent, s.now(), a.ExtraLeaseMs)
	sent += a.ExtraLeaseMs
	s.checkMarks(a.Marks)
	for _, d := range s.disks {
		if d.trouble() == nil {
			d.Witness(a.Changes)
		}
	}
	reports := make(map[topology.TargetID]topology.Report, len(p.Reports))
	for _, r := range p.Reports {
		reports[r.Target] = r
	}
	for _, id := range a.Same {
		if t := s.usable(id.Chain()); t != nil {
			t.answered(sent, reports[id], nil, a.Time)
		}
	}
	for i := range a.Chains {
		if t := s.usable(a.Chains[i].ID); t != nil {
			t.answered(sent, reports[t.id], &a.Chains[i], a.Time)
		}
	}
	full := make(map[uint32]bool, len(a.Full))
	for _, c := range a.Full {
		full[c] = true
	}
	s.full.Store(&full)
}

// pulse is a heartbeat without the targets' reports.
func (s *Server) pulse() *wire.Pulse {
	p := &wire.Pulse{Server: s.cfg.Server, FileSystem: s.fileSystem, Level: topology.MaxLevel, DelayMs: s.trips.delay(), Deleted: s.deleted.list()}
	for _, d := range s.disks {
		if p.Disks = append(p.Disks, d.state()); d.Err() != nil {
			continue
		}
		sum := d.Summary()
		p.Changes = max(p.Changes, sum.Witnessed)
		if sum.Upgraded {
			p.DiskLevel = topology.LevelIntegrity
		}
		if sum.Highest != "" {
			inode, _ := wire.SplitChunkID(sum.Highest)
			p.Inode = max(p.Inode, inode)
		}
	}
	return p
}

// checkMarks fails the disks that are behind their watermarks while the server runs.
func (s *Server) checkMarks(marks map[uint64]uint64) {
	for _, d := range s.disks {
		if mark := marks[d.number]; mark > 0 && d.Err() == nil && mark > d.Summary().Mark && !planted.StaleDiskTrusted.On() {
			d.fail(errors.New("it was rolled back to an older state, as when a virtual machine is reverted; a restart refills it"))
		}
	}
}
