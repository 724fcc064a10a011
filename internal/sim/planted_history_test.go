//go:build planted

package sim

import (
	"strings"
	"testing"

	"gopherwood/internal/planted"
)

// TestPlantedHistory: each bug is found, and by the check that is meant for it.
func TestPlantedHistory(t *testing.T) {
	defer planted.Plant("")
	symptoms := map[planted.Bug]string{
		planted.HistoryNotSynced:     "no snapshot or disk fault explains",
		planted.HistoryKeepsRollback: "are recorded, but the events",
		planted.HistoryGapUnreported: "it skips zxid",
	}
	for _, bug := range planted.History() {
		if !planted.Plant(string(bug)) {
			t.Fatal("there is no such bug")
		}
		seeds, violation := findServerBug(1)
		if symptom, ok := symptoms[bug]; !ok || !strings.Contains(violation, symptom) {
			t.Errorf("%s is not found within %d seeds: %q", bug, seeds, violation)
		}
		t.Logf("%s: %s", bug, violation)
	}
}
