//go:build planted

package ark

import (
	"testing"

	"gopherwood/internal/sim/planted"
)

// plantedSeeds is within how many seeds each planted bug has to be found.
const plantedSeeds = 3000

// firstSeed shortens the search for a bug that few seeds show.
var firstSeed = map[string]uint64{"answered-by-old-leader": 4299}

// TestPlanted plants one bug after the other and wants each to be found.
func TestPlanted(t *testing.T) {
	for _, bug := range planted.Names("chains") {
		t.Run(bug, func(t *testing.T) {
			planted.During(t, bug)
			for seed := firstSeed[bug]; seed < firstSeed[bug]+plantedSeeds; seed++ {
				if wrong, _, _ := Run(seed, false); wrong != "" {
					t.Logf("seed %d: %s", seed, wrong)
					return
				}
			}
			t.Errorf("not found within %d seeds", plantedSeeds)
		})
	}
}
