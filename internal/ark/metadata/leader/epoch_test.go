package leader

import (
	"testing"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// TestReturningReplicaIsNoRollback: the coordinator forgets a replica that has left its chain. When it reports again, a
// version that it learned from this leader is no sign of restored metadata. From an unknown replica it is.
func TestReturningReplicaIsNoRollback(t *testing.T) {
	h := newHistory(t)
	f := h.Cluster()
	f.Level, f.Chains = topology.MinLevel, []topology.Chain{{Version: 10}}
	h.setCluster(f)
	l := h.leader()
	l.rolledBack.Store(false)
	report := func(server uint16, r topology.Report) error {
		r.Target = topology.TargetOf(0, topology.SlotOf(server, 0))
		_, err := l.RecordHeartbeat(&wire.Heartbeat{Server: server, Level: topology.MaxLevel,
			Reports: []topology.Report{r}}, &wire.Peer{})
		return err
	}
	if err := report(1, topology.Report{Chain: 10}); err != nil {
		t.Fatal(err)
	}
	f.Chains = []topology.Chain{{Version: 20, Members: []topology.Member{{Target: topology.TargetOf(0, topology.SlotOf(3, 0))}}}}
	h.setCluster(f)
	l.coordinator.Decide(l.now()+100*Times.Evict, &f.Chains[0])
	if _, known := l.coordinator.LastReport(topology.TargetOf(0, topology.SlotOf(1, 0))); known {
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

// TestEpochSkipsInodesOnDisks: a history that was abandoned seconds ago may have inode numbers from the near future.
func TestEpochSkipsInodesOnDisks(t *testing.T) {
	h := newHistory(t)
	l := h.leader()
	second := uint64(time.Now().Add(clockAhead / 2).Unix())
	p := &wire.Heartbeat{Server: 1, Inode: namespace.Inode(second<<namespace.EpochShift + 7)}
	l.detectRollback(new(h.Cluster()), p)
	if epoch := l.newest.nextEpoch(h.State); epoch <= second {
		t.Errorf("epoch %d reuses the inode numbers of %d", epoch, second)
	}

	// A restore begins its epoch before the servers have reported.
	for epoch, want := range map[uint64]bool{second: true, second + 1: false} {
		l.rolledBack.Store(false)
		l.newest.epoch = epoch
		if l.detectRollback(new(h.Cluster()), p); l.rolledBack.Load() != want {
			t.Errorf("epoch %d, an inode of %d: another epoch is due: %v", epoch, second, !want)
		}
	}
	l.rolledBack.Store(false)
	l.newest.epoch, l.seen[p.Server] = second, &serverReport{}
	if l.detectRollback(new(h.Cluster()), p); l.rolledBack.Load() {
		t.Error("a file of the current epoch was taken for one of another history")
	}
}
