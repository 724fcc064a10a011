package storage

import (
	"context"
	"errors"
	"slices"
	"time"

	"gopherwood/internal/ark/heartbeat"
	"gopherwood/internal/ark/masters"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/certs"
	"gopherwood/internal/planted"
)

// heartbeater periodically reports the targets' state to the metadata leader. A response renews their leases, counted
// from when the report was sent.
type heartbeater struct {
	s      *Server
	sender heartbeat.Sender
	wakeup chan struct{}
}

// trigger has the next heartbeat sent early.
func (h *heartbeater) trigger() { wake(h.wakeup) }

func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (h *heartbeater) run() {
	s := h.s
	clock := time.NewTicker(heartbeatInterval)
	defer clock.Stop()
	usual, patient := make(chan struct{}, maxHeartbeatsInFlight), make(chan struct{}, 1)
	start := func(slots chan struct{}, timeout time.Duration) bool {
		select {
		case slots <- struct{}{}:
			s.tasks.Go(func() {
				again := h.beat(timeout)
				if <-slots; again {
					h.trigger()
				}
			})
			return true
		default: // too many are in flight
			return false
		}
	}
	for {
		if !start(patient, 2*masters.MaxLease) { // one may outlast its lease, to detect that leases are too short
			start(usual, s.trips.lease())
		}
		wakeup := h.wakeup
		if !s.sleep(minHeartbeatGap) || len(usual) > 0 { // don't add load to a slow leader
			wakeup = nil
		}
		select {
		case <-clock.C:
		case <-wakeup:
		case <-s.ctx.Done():
			return
		}
	}
}

// beat sends one heartbeat, and reports whether the next should follow at once.
func (h *heartbeater) beat(timeout time.Duration) bool {
	s := h.s
	p, reports, targets := s.newHeartbeat(), make([][]topology.Report, len(s.disks)), make([][]*target, len(s.disks))
	for i, d := range s.disks {
		if d.unavailable() == nil {
			targets[i] = d.targets()
		}
		for _, t := range targets[i] {
			reports[i] = append(reports[i], t.report())
		}
	}
	sent := s.now()
	b := h.sender.Compose(sent, p, reports)
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	a := &wire.HeartbeatResponse{}
	if s.cfg.Router.CallLeader(ctx, wire.KindHeartbeat, p, a) != nil {
		h.sender.Failed()
		return false // the next one may be answered
	}
	s.trips.add(sent, s.now(), a.ExtraLeaseMs)
	s.checkMarks(a.Marks)
	s.reclaimable.Store(a.Reclaimable)
	for _, d := range s.disks {
		if d.unavailable() == nil {
			d.Witness(a.Changes)
		}
	}
	grants, again := h.sender.HandleResponse(b, a)
	for _, g := range grants {
		// A target that was deleted and opened again meanwhile has not sent this report.
		if t := s.targets.usable(g.Report.Target); t != nil && slices.Contains(targets[t.id.Slot().Disk()], t) {
			t.renewLease(sent+a.ExtraLeaseMs, g, a.Time)
		}
	}
	return again
}

// newHeartbeat returns a heartbeat without the targets' reports.
func (s *Server) newHeartbeat() *wire.Heartbeat {
	missing := s.metadata.missing.Load()
	p := &wire.Heartbeat{
		Server: s.cfg.Server, FileSystem: s.fileSystem, Level: topology.MaxLevel, DelayMs: s.trips.delay(),
		Deleted: s.deleted.list(), Rack: s.cfg.Rack, Starved: s.starved.Swap(false), Backup: s.backups.newest(),
		MetadataLow: missing > 0, MetadataMissing: missing, MetadataTight: s.metadata.tight.Load(),
	}
	for _, problem := range certs.Problems(certs.Expiries(s.cfg.Certificates), time.Now()) {
		p.Certificates = append(p.Certificates, wire.CertificateProblem(problem))
	}
	for _, d := range s.disks {
		if p.Disks = append(p.Disks, d.state()); d.Err() != nil {
			continue
		}
		sum := d.Summary()
		p.Changes = max(p.Changes, sum.Witnessed)
		p.DiskLevel = max(p.DiskLevel, d.level())
		if id := d.identity.Load(); id.CopiesAtMs > p.CopiesAtMs {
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
		if mark := marks[d.number]; mark > 0 && d.Err() == nil && mark > d.Summary().Mark && !d.isRemoved() && !planted.StaleDiskTrusted.On() {
			d.fail(errors.New("it was rolled back to an older state, as when a virtual machine is reverted; a restart refills it"))
		}
	}
}

func (d *disk) isRemoved() bool {
	f, _ := d.s.cfg.Router.Cluster()
	me, _ := f.Server(d.slot.Server())
	return me.UsageOf(int(d.slot.Disk())).Mode == topology.Removed
}
