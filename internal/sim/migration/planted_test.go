//go:build planted

package migration

import (
	"testing"

	"gopherwood/internal/sim/planted"
)

// plantedSeeds is within how many seeds each planted bug has to be found.
const plantedSeeds = 400

// TestPlanted plants one bug after the other and wants each to be found.
func TestPlanted(t *testing.T) {
	for _, bug := range planted.Names("migration") {
		t.Run(bug, func(t *testing.T) {
			planted.During(t, bug)
			for seed := range uint64(plantedSeeds) {
				if wrong, _ := Run(seed, nil); wrong != "" {
					t.Logf("seed %d: %s", seed, wrong)
					return
				}
			}
			t.Errorf("not found within %d seeds", plantedSeeds)
		})
	}
}
