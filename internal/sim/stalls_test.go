package sim

import (
	"testing"

	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/sim/engine"
)

const stallSeeds = 8

// TestStalls checks that no two clients hold a lock while a server's goroutines stall for longer than a session.
func TestStalls(t *testing.T) {
	testenv.Long(t)
	var stalled role
	var sum SwarmStats
	for seed := uint64(1); seed <= stallSeeds; seed++ {
		var sim *engine.Simulation
		r := simulate(engine.Options{Seed: seed, Profile: engine.Stalls, Story: func(s *engine.Simulation) { sim = s }})
		if r.Violation != "" {
			t.Fatalf("%s\nrun it again: go run ./cmd/gopherwood-sim -seed %d -profile %s", r, seed, engine.Stalls)
		}
		stalled |= sim.Workload.(*world).stalledRoles
		sum.Add(swarmStatsOf(r))
	}
	if stalled != 1<<roleCount-1 || sum.Expired == 0 || sum.Locks < stallSeeds {
		t.Errorf("too little happened: roles %b stalled, %d expiries, %d locks", stalled, sum.Expired, sum.Locks)
	}
}
