package engine

import (
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
)

const prioritySeeds = 20

// TestPriority runs leader priorities under slow links, slow disks, flapping links and failovers.
func TestPriority(t *testing.T) {
	for seed := uint64(1); seed <= testenv.Size[uint64](2, prioritySeeds); seed++ {
		if r := Run(Options{Seed: seed, Profile: Priority}); r.Violation != "" {
			t.Fatalf("%s\nrun it again: go run ./cmd/gopherwood-sim -seed %d -profile %s", r, seed, Priority)
		}
	}
}

// TestMixedPriorities runs the first seeds that have priorities under all faults, from the text of their scripts.
func TestMixedPriorities(t *testing.T) {
	testenv.Long(t)
	for _, profile := range []Profile{Mixed, Async} {
		o := Options{Seed: lastPlainSeed, Profile: profile, Workload: "ledger"}
		for left := 2; left > 0; o.Seed++ {
			drawn := Draw(&o)
			if drawn.params.priorities == "" {
				continue
			}
			left--
			script, err := ReadScript(strings.NewReader(drawn.String()))
			if err != nil || script.params.priorities != drawn.params.priorities {
				t.Fatalf("the priorities %q are not read back: %v", drawn.params.priorities, err)
			}
			if r := Run(Options{Script: script}); r.Violation != "" {
				t.Errorf("profile %q: %s", profile, r)
			}
		}
	}
}
