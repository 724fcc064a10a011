package engine

import (
	"strings"

	"gopherwood/internal/engine/node"
)

// leaseReads makes what was drawn fast enough for an election to fit into a lease, and has every read use one. As in
// Ark, the leader also batches its appends, except to followers with requests of their own.
func (p *Params) leaseReads(r Random, o *Options) {
	if o.Servers == 0 {
		p.servers = max(p.servers, 3)
	}
	p.leases, p.Workload = true, "ledger"
	p.MinUs, p.DelayUs, p.SyncUs = r.Between(20, 100), r.Between(20, 300), r.Between(50, 500)
	p.GatherUs, p.barrierUs, p.SubmitUs = min(p.GatherUs, 200), r.Between(1, 3)*millisecond, r.Between(2, 20)*millisecond
	p.leaderOnly = r.Chance(0.5)
	p.FaultPhase, p.FaultUs = 2*second, r.Between(30, 200)*millisecond
	p.downUs = min(p.downUs, 200*millisecond)
	p.weights[faultTransfer], p.weights[faultPause], p.weights[faultDrift] = 20, 5, 5
	if r.Chance(0.5) {
		var defaults node.Config
		defaults.SetDefaults()
		p.apply = strings.Repeat(string(applyAsync), p.servers)
		p.applyUs, p.applyTimeoutTicks = 10<<r.IntN(7), defaults.ApplyTimeoutTicks
	}
}

// deafen lets nothing reach a server for a while, from about now on. A leader that has just asked another member to
// campaign then goes on serving reads.
func (s *Simulation) deafen(v *Server) {
	side := make([]bool, len(s.Servers)+1)
	side[v.ID] = true
	us := s.faults.Between(5, 60) * millisecond
	s.After(s.faults.Between(0, 500), func() {
		if !s.Calm {
			s.block(s.between(side, false, true), us)
		}
	})
}

// setAlarm wakes the process when its node wants another Flush.
func (p *Process) setAlarm(due int64) {
	if due != 0 && due != p.alarmMs {
		p.alarmMs = due
		p.At(max(due-p.Server.monotonicMs(), 0)*millisecond, func() { p.alarmMs = 0 })
	}
}

// serves reports whether clients use the process.
func (p *Process) serves() bool { return !p.sim.Params.leaderOnly || p.Lead.Mine }
