//go:build planted

package cutover

import (
	"testing"

	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/sim/planted"
)

// plantedSeeds bounds the search for one bug.
const plantedSeeds = 500

// symptoms say how each bug shows. Any other failure does not count as finding it.
var symptoms = map[string]string{
	"rollback-adopts-stale":      "acknowledged writes are lost|is not the source of truth",
	"fence-off":                  "split brain: .* could have fenced it",
	"follow-ignored-on-used-dir": "acknowledged writes are lost: the new side",
}

func TestPlanted(t *testing.T) {
	for _, bug := range planted.Names("cutover") {
		t.Run(bug, func(t *testing.T) {
			symptom, ok := symptoms[bug]
			if !ok {
				t.Fatal("the bug is missing from symptoms")
			}
			planted.During(t, bug)
			bubble.FindFailure(t, symptom, plantedSeeds, Options{}.runSeed)
		})
	}
}
