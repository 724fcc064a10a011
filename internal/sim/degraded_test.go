package sim

import "testing"

// TestDegraded runs production's timeouts under slow disks, slow links and wrong clocks.
func TestDegraded(t *testing.T) {
	for seed := uint64(1); seed <= degradedSeeds; seed++ {
		if r := Run(Options{Seed: seed, Profile: Degraded}); r.Violation != "" {
			t.Fatalf("%s\nrun it again: go run ./cmd/gopherwood-sim -seed %d -profile %s", r, seed, Degraded)
		}
	}
}

const degradedSeeds = 40
