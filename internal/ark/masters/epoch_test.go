package masters

import (
	"testing"

	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// TestReturningReplicaIsNoRollback: a replica that has left its chain is forgotten by the judge. When it reports again,
// a version that it learned from this leader is no sign of restored metadata. From an unknown replica it is.
func TestReturningReplicaIsNoRollback(t *testing.T) {
	state := newTimeline(t).State
	state.fleet.Level, state.fleet.Chains = topology.LevelElastic, []topology.Chain{{Version: 10}}
	l := newLeader(&Master{state: state}, nil, &ensemble{})
	l.rolledBack.Store(false)
	l.judge.Elastic = true
	report := func(server uint16, r topology.Report) error {
		r.Target = topology.TargetOf(0, topology.SlotOf(server, 0))
		_, err := l.hear(&wire.Pulse{Server: server, Level: topology.MaxLevel, Reports: []topology.Report{r}})
		return err
	}
	if err := report(1, topology.Report{Chain: 10}); err != nil {
		t.Fatal(err)
	}
	state.fleet.Chains = []topology.Chain{{Version: 20, Members: []topology.Member{{Target: topology.TargetOf(0, topology.SlotOf(3, 0))}}}}
	l.judge.Decide(l.now()+100*Times.Evict, &state.fleet.Chains[0])
	if _, known := l.judge.LastReport(topology.TargetOf(0, topology.SlotOf(1, 0))); known {
		t.Fatal("the judge has not forgotten the replica")
	}
	for _, r := range []topology.Report{{Deleted: 15}, {Chain: 15}} {
		if err := report(1, r); err != nil {
			t.Fatalf("%+v: %v", r, err)
		}
	}
	if err := report(2, topology.Report{Deleted: 15}); err == nil {
		t.Error("a version from another history was not noticed")
	}
}
