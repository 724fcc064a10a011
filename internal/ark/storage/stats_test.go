package storage

import (
	"testing"

	"gopherwood/internal/ark/common/topology"
)

func TestCountTarget(t *testing.T) {
	id := topology.TargetOf(0, topology.SlotOf(1, 0))
	serving := topology.Chain{Version: 2, Members: []topology.Member{{Target: id}}}
	joining := topology.Chain{Version: 1, Members: []topology.Member{{Target: id, State: topology.Out, Joining: topology.Balance}}}
	for name, c := range map[string]struct {
		known, routed topology.Chain
		want          [3]int // Replicas, Serving, Moving
	}{
		"serving":             {serving, joining, [3]int{1, 1, 0}},
		"restarted":           {topology.Chain{}, serving, [3]int{1, 0, 0}},
		"just opened to join": {topology.Chain{}, joining, [3]int{0, 0, 1}},
		"joining":             {joining, serving, [3]int{0, 0, 1}},
		"moved away":          {topology.Chain{Version: 3}, serving, [3]int{0, 0, 1}},
	} {
		var d DiskStats
		d.count(id, c.known, &topology.Cluster{Chains: []topology.Chain{c.routed}})
		if got := [3]int{d.Replicas, d.Serving, d.Moving}; got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
