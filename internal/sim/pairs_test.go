package sim

import (
	"testing"

	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/sim/engine"
)

// TestPairs runs pairs of faults. In seed 263, the leader has a full disk and a broken link.
func TestPairs(t *testing.T) {
	seeds := []uint64{263}
	for seed := range testenv.Size[uint64](3, 8) {
		seeds = append(seeds, seed+1)
	}
	for _, seed := range seeds {
		if r := simulate(engine.Options{Seed: seed, Profile: engine.Pairs}); r.Violation != "" {
			t.Fatalf("%s\nrun it again: go run ./cmd/gopherwood-sim -seed %d -profile %s", r, seed, engine.Pairs)
		}
	}
}

func TestPairsNeedAnEnsembleWithClients(t *testing.T) {
	for _, o := range []engine.Options{{Profile: engine.Pairs, Servers: 2}, {Profile: engine.Pairs, Workload: "tree"}} {
		if o.Validate() == nil {
			t.Errorf("%d servers with the workload %q are accepted", o.Servers, o.Workload)
		}
	}
}
