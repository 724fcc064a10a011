package sim

import (
	"testing"

	"gopherwood/internal/platform/test/testenv"
)

// TestPairs runs pairs of faults. In seed 263, the leader has a full disk and a broken link.
func TestPairs(t *testing.T) {
	seeds := []uint64{263}
	for seed := range testenv.Size[uint64](3, 8) {
		seeds = append(seeds, seed+1)
	}
	for _, seed := range seeds {
		if r := simulate(Options{Seed: seed, Profile: Pairs}); r.Violation != "" {
			t.Fatalf("%s\nrun it again: go run ./cmd/gopherwood-sim -seed %d -profile %s", r, seed, Pairs)
		}
	}
}

func TestPairsNeedAnEnsembleWithClients(t *testing.T) {
	for _, o := range []Options{{Profile: Pairs, Servers: 2}, {Profile: Pairs, Workload: "tree"}} {
		if o.Validate() == nil {
			t.Errorf("%d servers with the workload %q are accepted", o.Servers, o.Workload)
		}
	}
}
