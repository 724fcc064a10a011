package engine

import "testing"

func TestLoading(t *testing.T) {
	for seed := range uint64(12) {
		if r := Run(Options{Seed: seed + 1, Profile: Loading, Workload: "ledger"}); r.Violation != "" {
			t.Fatalf("%s\nrun it again: go run ./cmd/gopherwood-sim -seed %d -profile %s -workload ledger", r, seed+1, Loading)
		}
	}
}
