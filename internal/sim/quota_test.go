package sim

import (
	"testing"

	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/sim/engine"
)

const limitSeeds = 12

// TestLimits checks order, watches, sessions and locks while quotas delay and refuse the clients' requests.
func TestLimits(t *testing.T) {
	testenv.Long(t)
	sums := map[engine.Profile]*SwarmStats{engine.Calm: {}, engine.Mixed: {}, engine.Stalls: {}}
	for seed := uint64(1); seed <= limitSeeds; seed++ {
		o := engine.Options{Seed: seed, Profile: engine.Limits}
		r := simulate(o)
		if r.Violation != "" {
			t.Fatalf("%s\nrun it again: go run ./cmd/gopherwood-sim -seed %d -profile %s", r, seed, engine.Limits)
		}
		sums[o.Faults()].Add(swarmStatsOf(r))
	}
	for faults, sum := range sums {
		l := sum.Limits
		t.Logf("with the faults %q: %+v, %d locks, %d events", faults, l, sum.Locks, sum.Events)
		if min(l.Changes, l.Removals, l.Delayed, l.UnaskedPings, l.Watches, l.Ephemerals, sum.Locks, sum.Events) == 0 {
			t.Errorf("too little happened with the faults %q", faults)
		}
	}
	if sums[engine.Calm].Limits.Outlasted == 0 {
		t.Error("no request was delayed for longer than its session's timeout")
	}
}
