package ark

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
)

// defaultSeeds is how many seeds a plain run of the tests takes.
const defaultSeeds = 100

// TestSeeds runs some seeds; GOPHERWOOD_ARK_SEEDS says how many, GOPHERWOOD_ARK_FIRST from which on, and
// GOPHERWOOD_ARK_SEED shows one.
func TestSeeds(t *testing.T) {
	if seed, err := strconv.ParseUint(os.Getenv("GOPHERWOOD_ARK_SEED"), 10, 64); err == nil {
		violation, trace, stats := Run(seed, true)
		t.Logf("%s\n%+v", strings.Join(trace, "\n"), stats)
		if violation != "" {
			t.Fatal(violation)
		}
		return
	}
	seeds, err := strconv.ParseUint(os.Getenv("GOPHERWOOD_ARK_SEEDS"), 10, 64)
	if err != nil {
		seeds = testenv.Size[uint64](15, defaultSeeds)
	}
	var all Stats
	bad := 0
	first, err := strconv.ParseUint(os.Getenv("GOPHERWOOD_ARK_FIRST"), 10, 64)
	if err != nil {
		first = 1
	}
	for seed := first; seed < first+seeds; seed++ {
		violation, _, stats := Run(seed, false)
		if violation != "" {
			t.Errorf("seed %d: %s", seed, violation)
			if bad++; bad == 5 {
				break
			}
		}
		all.add(stats)
	}
	t.Logf("%+v", all)
}

func (s *Stats) add(o Stats) {
	s.Writes += o.Writes
	s.Reads += o.Reads
	s.Removed += o.Removed
	s.Late += o.Late
	s.Crashes += o.Crashes
	s.PowerCuts += o.PowerCuts
	s.LostDisks += o.LostDisks
	s.Cuts += o.Cuts
	s.Leaders += o.Leaders
	s.Versions += o.Versions
	s.Forgotten += o.Forgotten
	s.Rotten += o.Rotten
}
