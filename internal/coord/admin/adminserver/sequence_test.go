package adminserver

import (
	"bytes"
	"strings"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/tree/treetest"
)

// A live restore of high counters shows in the metrics, also when it is repeated with that ensemble's backup.
func TestSequenceMetrics(t *testing.T) {
	long := "/" + strings.Repeat("é", maxPathLabelBytes)
	snapshot := treetest.WithCounters(t, map[string]int32{`/a"b`: -1, long + "1": tree.SequenceHigh, long + "2": tree.SequenceHigh, "/low": 7})
	for _, servers := range []int{3, 1} {
		r := newRig(t, servers, often)
		m := r.members[0]
		if w := m.ask("POST", "/commands/restore", anyBody, bytes.NewReader(snapshot)); w.Code != 200 {
			t.Fatal(w.Code, w.Body)
		}
		got := m.get("/metrics")
		if !strings.Contains(got, `sequence_counter{path="/a\"b"} 2.147483648e+09`) || strings.Count(got, "sequence_counter{") != 2 || strings.Contains(got, long) {
			t.Error(got)
		}
		if got := m.op.Figures()["sequence_counter_max"]; got != "2147483648" {
			t.Error(got)
		}
		if got := m.get(SequencesPath); !strings.Contains(got, long+`2","used":1610612736}`) {
			t.Error(got)
		}
		snapshot = r.backup(m)
	}
}
