package sim

import (
	"gopherwood/internal/engine/node"
	"gopherwood/internal/sim/history"
)

// NewWorkload makes the workloads "tree" and "server". It is the value for Options.NewWorkload.
func NewWorkload(s *Simulation) Workload { return scenario{}.newWorkload(s) }

// scenario is what a test changes in the workload "server".
type scenario struct {
	serve  func(*serviceParams)   // changes what was drawn
	tamper func(*history.History) // changes what the clients have witnessed, before it is judged
}

func (c scenario) newWorkload(sim *Simulation) Workload {
	if sim.Params.Workload == "tree" {
		return forests{sim}
	}
	s := &world{Simulation: sim, scenario: c, volumes: map[*Server]*historyVolume{}}
	if s.Params.Pairs {
		s.pairs = newPairRun(s)
	}
	s.drawService()
	return s
}

// world is the workload "server": a simulation, and what the real server and its clients add to it.
type world struct {
	*Simulation
	scenario

	sp         serviceParams
	swarm      *swarm
	swarmStats SwarmStats
	volumes    map[*Server]*historyVolume // of each server's present disk; looked up only
	pairs      *pairRun                   // nil but in the profile Pairs

	running      *task // that runs now; nil: the loop, or none
	stalledRoles role  // that have been stalled so far

	taskRand, lineRand, zkRand Random
}

var _ Service = (*world)(nil)

// String implements Service.
func (s *world) String() string {
	if s.pairs != nil {
		return s.pairs.faults.String() + "\n" + s.sp.String()
	}
	return s.sp.String()
}

// NewMachine implements Workload.
func (s *world) NewMachine(p *Process) Machine { return newService(s, p) }

// NewVolume implements Service.
func (s *world) NewVolume(v *Server) Volume {
	s.volumes[v] = newHistoryVolume(s, v)
	return s.volumes[v]
}

// Begin implements Service.
func (s *world) Begin() {
	newSwarm(s)
	if s.Params.Stalls {
		s.scheduleStalls()
	}
	if s.pairs != nil {
		s.pairs.schedule()
	}
}

// Applied implements Service.
func (s *world) Applied(c *node.Command, body []byte, hash uint64) {
	s.swarm.chronicle.apply(c, body, hash)
}

// Losses implements Service.
func (s *world) Losses() (connections, sessions int) {
	return s.swarmStats.Drops + s.swarmStats.HungUp, s.swarmStats.Expired
}

// Unrest implements Service.
func (s *world) Unrest() string { return s.swarm.unrest() }

// End implements Service.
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
