package doctor

import (
	"encoding/json"
	"slices"
	"testing"

	"gopherwood/internal/platform/member"
)

// TestZeroInJSON: programs read the number that people know server 0 by.
func TestZeroInJSON(t *testing.T) {
	for want, f := range map[string]Finding{
		`{"level":"error","what":"x","do":"y","server":0}`: {Level: "error", Server: member.Inside(0), What: "x", Do: "y"},
		`{"level":"error","what":"x","do":"y"}`:            {Level: "error", What: "x", Do: "y"},
	} {
		if b, err := json.Marshal(f); err != nil || string(b) != want {
			t.Errorf("%s, %v; want %s", b, err, want)
		}
	}
	if b, err := json.Marshal(examine(nil)); err != nil || string(b) != `{"healthy":true,"findings":[]}` {
		t.Errorf("a report without findings: %s, %v", b, err)
	}
}

func TestWorstFirst(t *testing.T) {
	r := examine(nil)
	r.Add("warning", 1, "wait", "%d behind", 5)
	if !r.Healthy {
		t.Error("a warning alone makes it unhealthy")
	}
	r.Add("error", 2, "", "b")
	r.Add("warning", 3, "", "c")
	r.Add("error", 1, "", "d")
	if r.Healthy {
		t.Error("healthy with errors")
	}
	order := func(all []Finding) (whats []string) {
		for _, f := range all {
			whats = append(whats, f.What)
		}
		return whats
	}
	if got := order(r.WorstFirst()); !slices.Equal(got, []string{"b", "d", "5 behind", "c"}) {
		t.Errorf("worst first: %q", got)
	}
	if got := order(r.Findings); !slices.Equal(got, []string{"5 behind", "b", "c", "d"}) {
		t.Errorf("WorstFirst has changed the report: %q", got)
	}
}
