package bubble

import (
	"fmt"
	"strings"
	"testing"
)

func TestCoverageIsSummedAcrossParts(t *testing.T) {
	dir := t.TempDir()
	for i, step := range []struct {
		dir        string
		seeds      Seeds
		kind, want string
	}{
		{"", Seeds{Count: 9}, "crash", "<nil>"},
		{"", Seeds{Count: 10}, "crash", `"pause" never occurred in 10 seeds`},
		{dir, Seeds{Count: 5}, "crash", "<nil>"},
		{dir, Seeds{Count: 5}, "crash", "<nil>"}, // a repeated part counts once
		{dir, Seeds{}, "", "the counts of 5 seeds"},
		{dir, Seeds{Start: 5, Count: 10}, "crash", "<nil>"},
		{dir, Seeds{}, "", `"pause" never occurred in 15 seeds`},
		{dir, Seeds{Start: 15, Count: 1}, "pause", "<nil>"},
		{dir, Seeds{}, "", "<nil>"},
	} {
		err := step.seeds.checkCoverage(step.dir, map[string]int{step.kind: 1}, []string{"crash", "pause"}, 10)
		if !strings.Contains(fmt.Sprint(err), step.want) {
			t.Errorf("step %d: got %v, want %s", i, err, step.want)
		}
	}
}
