package sim

import (
	"testing"

	"gopherwood/internal/platform/test/testenv"
)

const stallSeeds = 8

// TestStalls checks that no two clients hold a lock while a server's goroutines stall for longer than a session.
func TestStalls(t *testing.T) {
	testenv.Long(t)
	var stalled role
	var sum Stats
	for seed := uint64(1); seed <= stallSeeds; seed++ {
		var sim *simulation
		r := Run(Options{Seed: seed, Profile: Stalls, story: func(s *simulation) { sim = s }})
		if r.Violation != "" {
			t.Fatalf("%s\nrun it again: go run ./cmd/gopherwood-sim -seed %d -profile %s", r, seed, Stalls)
		}
		stalled |= sim.stalledRoles
		sum.Add(&r.Stats)
	}
	if w := &sum.Swarm; stalled != 1<<roleCount-1 || w.Expired == 0 || w.Locks < stallSeeds {
		t.Errorf("too little happened: roles %b stalled, %d expiries, %d locks", stalled, w.Expired, w.Locks)
	}
}
