//go:build planted

package sim

import (
	"strings"
	"testing"

	"gopherwood/internal/sim/planted"
)

// TestPlantedHistory: each bug is found, and by the check that is meant for it.
func TestPlantedHistory(t *testing.T) {
	symptoms := map[string]string{
		"history-not-synced":     "no snapshot or disk fault explains",
		"history-keeps-rollback": "are recorded, but the events",
		"history-gap-unreported": "it skips zxid",
	}
	for _, bug := range planted.Names("history") {
		planted.During(t, bug)
		seeds, violation := findServerBug(1)
		if symptom, ok := symptoms[bug]; !ok || !strings.Contains(violation, symptom) {
			t.Errorf("%s is not found within %d seeds: %q", bug, seeds, violation)
		}
		t.Logf("%s: %s", bug, violation)
	}
}
