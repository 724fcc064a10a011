package engine

import (
	"testing"

	"gopherwood/internal/platform/test/testenv"
)

func TestLeases(t *testing.T) {
	for seed := range testenv.Size[uint64](2, 20) {
		if r := Run(Options{Seed: seed + 1, Profile: Leases}); r.Violation != "" {
			t.Fatalf("%s\nrun it again: go run ./cmd/gopherwood-sim -seed %d -profile %s", r, seed+1, Leases)
		}
	}
}
