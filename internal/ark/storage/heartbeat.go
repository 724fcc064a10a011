package storage

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/storage/heartbeat"
)

// heartbeater reports the targets' state to the metadata leader. A response renews their leases, counted from when the
// report was sent.
type heartbeater struct {
	*heartbeat.Loop
	s       *Server
	process uint64
	traffic traffic
	unready atomic.Pointer[string] // see wire.HeartbeatResponse
}

func (h *heartbeater) init(s *Server) {
	h.s, h.process = s, rand.Uint64()|1
	h.Loop = heartbeat.NewLoop(heartbeat.Config{
		Router: s.cfg.Router, Now: s.now, Collect: h.collect,
		Introduce: func(p *wire.Heartbeat) { p.Access = s.cfg.Access.report() },
		Lease:     time.Duration(times.Lease) * time.Millisecond, MaxLease: leader.MaxLease,
	})
}

func (h *heartbeater) collect() (*wire.Heartbeat, [][]topology.Report, heartbeat.Handler) {
	s := h.s
	p, reports, targets := s.newHeartbeat(), make([][]topology.Report, len(s.disks)), make([][]*target, len(s.disks))
	p.Vitals = h.vitals()
	if s.cfg.Access.behind.Load() {
		p.Access = s.cfg.Access.report()
	}
	for i, d := range s.disks {
		if d.unavailable() == nil {
			targets[i] = d.targets()
		}
		for _, t := range targets[i] {
			reports[i] = append(reports[i], t.report())
		}
	}
	return p, reports, func(sent int64, a *wire.HeartbeatResponse, grants []heartbeat.Grant) {
		h.handle(a)
		for _, g := range grants {
			// A target that was deleted and opened again meanwhile has not sent this report.
			if t := s.targets.usable(g.Report.Target); t != nil && slices.Contains(targets[t.id.Slot().Disk()], t) {
				t.renewLease(sent+a.ExtraLeaseMs, g, a.Time)
			}
		}
	}
}

// handle takes what a response says beside the leases.
func (h *heartbeater) handle(a *wire.HeartbeatResponse) {
	s := h.s
	s.checkMarks(a.Marks)
	s.reclaimable.Store(a.Reclaimable)
	h.unready.Store(new(a.Unready))
	s.cfg.Router.SetSpeedTest(a.SpeedTest)
	for _, d := range s.disks {
		if d.unavailable() == nil {
			d.Witness(a.Changes)
		}
	}
}

// newHeartbeat returns a heartbeat without the targets' reports.
func (s *Server) newHeartbeat() *wire.Heartbeat {
	missing := s.metadata.missing.Load()
	p := &wire.Heartbeat{
		Server: s.cfg.Server, FileSystem: s.fileSystem, Level: topology.MaxLevel,
		Deleted: s.deleted.List(), Rack: s.cfg.Rack, Starved: s.starved.Swap(false), Backup: s.backups.newest(),
		MetadataLow: missing > 0, MetadataMissing: missing, MetadataTight: s.metadata.tight.Load(),
	}
	if s.cfg.CertificateProblems != nil {
		p.Certificates = s.cfg.CertificateProblems()
	}
	for _, d := range s.disks {
		if p.Disks = append(p.Disks, d.state()); d.Err() != nil {
			continue
		}
		sum := d.Summary()
		p.Changes = max(p.Changes, sum.Witnessed)
		id := d.identity.Load()
		if p.PlainChains = max(p.PlainChains, id.PlainChains); id.CopiesAtMs > p.CopiesAtMs {
			p.Copies, p.CopiesAtMs = id.Copies, id.CopiesAtMs
		}
		if sum.Highest != "" {
			inode, _ := wire.SplitChunkID(sum.Highest)
			p.Inode = max(p.Inode, inode)
		}
	}
	return p
}

// checkMarks fails the disks that are behind their watermarks while the server runs. A removed one is spared
// until it returns to service: it keeps its number, so it would fail again after every restart.
func (s *Server) checkMarks(marks map[uint64]uint64) {
	for _, d := range s.disks {
		if mark := marks[d.number]; mark > 0 && d.Err() == nil && mark > d.Summary().Mark &&
			d.mode() != topology.Removed {
			d.fail(errors.New("it was rolled back to an older state, as when a virtual machine is reverted; a restart refills it"))
		}
	}
}
