package sim

import (
	"testing"

	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/sim/engine"
)

// TestDegraded runs production's timeouts under slow disks, slow links and wrong clocks.
func TestDegraded(t *testing.T) {
	for seed := uint64(1); seed <= testenv.Size[uint64](4, degradedSeeds); seed++ {
		if r := simulate(engine.Options{Seed: seed, Profile: engine.Degraded}); r.Violation != "" {
			t.Fatalf("%s\nrun it again: go run ./cmd/gopherwood-sim -seed %d -profile %s", r, seed, engine.Degraded)
		}
	}
}

const degradedSeeds = 16

// lateReturns has clients come back around the time at which their sessions expire, while commits are slow.
func lateReturns() engine.Options {
	o := engine.Options{Workload: "server", Profile: engine.Calm, Tune: func(p *engine.Params) { p.Stall = 0.9 }}
	o.NewWorkload = scenario{serve: func(p *serviceParams) {
		p.sessionMs, p.trouble, p.weights = 1500, 0.1, [troubles]int{troubleAway: 1}
	}}.newWorkload
	return o
}

func TestLateReturns(t *testing.T) {
	testenv.Long(t)
	o := lateReturns()
	for o.Seed = *start; o.Seed < *start+*seeds/4; o.Seed++ {
		if r := simulate(o); r.Violation != "" {
			t.Errorf("%s", r)
		}
	}
}
