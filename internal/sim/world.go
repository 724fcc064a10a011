package sim

import (
	"gopherwood/internal/engine/node"
	"gopherwood/internal/sim/engine"
	"gopherwood/internal/sim/history"
)

// NewWorkload makes the workloads "tree" and "server". It is the value for engine.Options.NewWorkload.
func NewWorkload(s *engine.Simulation) engine.Workload { return scenario{}.newWorkload(s) }

// scenario is what a test changes in the workload "server".
type scenario struct {
	serve  func(*serviceParams)   // changes what was drawn
	tamper func(*history.History) // changes what the clients have witnessed, before it is judged
}

func (c scenario) newWorkload(sim *engine.Simulation) engine.Workload {
	if sim.Params.Workload == "tree" {
		return forests{sim}
	}
	s := &world{Simulation: sim, scenario: c, volumes: map[*engine.Server]*historyVolume{}}
	if s.Params.Pairs {
		s.pairs = newPairRun(s)
	}
	s.drawService()
	return s
}

// world is the workload "server": a simulation, and what the real server and its clients add to it.
type world struct {
	*engine.Simulation
	scenario

	sp         serviceParams
	swarm      *swarm
	swarmStats SwarmStats
	volumes    map[*engine.Server]*historyVolume // of each server's present disk; looked up only
	pairs      *pairRun                          // nil but in the profile Pairs

	running      *task // that runs now; nil: the loop, or none
	stalledRoles role  // that have been stalled so far

	taskRand, lineRand, zkRand engine.Random
}

var _ engine.Service = (*world)(nil)

// String implements engine.Service.
func (s *world) String() string {
	if s.pairs != nil {
		return s.pairs.faults.String() + "\n" + s.sp.String()
	}
	return s.sp.String()
}

// NewMachine implements engine.Workload.
func (s *world) NewMachine(p *engine.Process) engine.Machine { return newService(s, p) }

// NewVolume implements engine.Service.
func (s *world) NewVolume(v *engine.Server) engine.Volume {
	s.volumes[v] = newHistoryVolume(s, v)
	return s.volumes[v]
}

// Begin implements engine.Service.
func (s *world) Begin() {
	newSwarm(s)
	if s.Params.Stalls {
		s.scheduleStalls()
	}
	if s.Params.Limits {
		s.swarm.operator = newOperator(s)
	}
	if s.pairs != nil {
		s.pairs.schedule()
	}
}

// Applied implements engine.Service.
func (s *world) Applied(c *node.Command, body []byte, hash uint64) {
	s.swarm.chronicle.apply(c, body, hash)
}

// Losses implements engine.Service.
func (s *world) Losses() (connections, sessions int) {
	return s.swarmStats.Drops + s.swarmStats.HungUp, s.swarmStats.Expired
}

// Unrest implements engine.Service.
func (s *world) Unrest() string { return s.swarm.unrest() }

// End implements engine.Service.
func (s *world) End() {
	s.swarm.judge()
	s.auditHistory()
}

// Figures returns the SwarmStats.
func (s *world) Figures() any { return s.swarmStats }

// clientStep is one of the clients' steps, during which they draw from that step's source of chance.
func (s *world) clientStep(next, do func()) {
	old := s.zkRand
	s.Step(func() {
		s.zkRand = s.ClientRand
		next()
	}, do)
	s.zkRand = old
}
