package masters

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/rebalance"
)

// TestFormat3 continues from a snapshot of format 2.
func TestFormat3(t *testing.T) {
	h := newTimeline(t)
	h.apply(upgradeCommand)
	h = h.fork(0)
	from, to := topology.SlotOf(1, 0), topology.SlotOf(1, 1)
	table := &wire.Command{Op: wire.OpAddTables, Level: 2, Count: 2, Tables: [][][]topology.Slot{{{from}, {to}, {to}}}, All: true}
	var b strings.Builder
	for _, c := range []*wire.Command{
		{Op: wire.OpUpgrade, Level: 2, ID: 77},
		{Op: wire.OpRegisterServer, Server: &topology.Server{ID: 1, Addr: "a:7400", Disks: []uint64{1, 0}, Level: 2}},
		{Op: wire.OpConfigure, Level: 2, Edit: &topology.Edit{
			Policy: &topology.Policy{Copies: 1, HealAfterMs: 2000, MoveRate: 1 << 20, Paused: true, MaintenanceUntilMs: 9, CopiesAtMs: 8},
			Racks:  map[uint16]string{1: "r"}, Modes: map[topology.Slot]topology.Mode{from: topology.Draining}, Lost: map[topology.Slot]bool{from: true},
		}},
		{Op: wire.OpUpdateChains, Level: 2, Next: []topology.Chain{{ID: 1, Version: 3, Min: 1, Copies: 1, Forked: 2, Members: []topology.Member{
			{Target: topology.TargetOf(1, from), Disk: 1, Outgoing: topology.Drain, Fenced: true},
			{Target: topology.TargetOf(1, to), State: topology.Syncing, Disk: 2, Joining: topology.Drain, Admitted: 3, Replaces: from},
		}}}},
		table, table,
	} {
		if d := h.apply(c); d.Text != "" {
			t.Errorf("command %d: %+v", c.Op, d)
		}
		fmt.Fprintf(&b, "%x\n", codec.Append(nil, c))
	}
	codectest.Lines(t, "testdata/state-3", fmt.Sprintf("%s%x\n", &b, snapshotOfLevel(t, h.State)))
	o := h.fork(0)
	if !bytes.Equal(codectest.Snapshot(t, o), codectest.Snapshot(t, h)) || len(o.cluster.Chains) != 5 || o.cluster.Servers[0].Rack != "r" || len(o.cluster.Chains[1].Members) != 2 {
		t.Errorf("the restored state is %+v", o.cluster)
	}
}

func TestNewFilesAreSpreadOverTablesByTheirSize(t *testing.T) {
	s := newState(t)
	s.cluster = topology.Cluster{Level: levelElastic, Chains: make([]topology.Chain, 4), Tables: []topology.Table{{Chains: []uint32{0}}, {Chains: []uint32{1, 2, 3}}}}
	for s.files = 0; s.files < 8; s.files++ {
		if l := s.layout(); s.cluster.Tables[l.Table].Chains[l.First] != uint32(s.files%4) {
			t.Errorf("file %d has %+v", s.files, l)
		}
	}
}

// surveyOf has a server with one disk for each letter, which names its rack; capitals are down, and - is no rack.
func surveyOf(servers string) *survey {
	s := &survey{nowMs: 1000, policy: topology.Policy{HealAfterMs: 5000}}
	for i, rack := range strings.Split(servers, "") {
		name := strings.Trim(strings.ToLower(rack), "-x")
		disk := rebalance.Disk{Slot: topology.SlotOf(uint16(i+1), 0), Rack: name, Up: rack == strings.ToLower(rack)}
		s.disks = append(s.disks, diskState{Disk: disk, rack: name, inUse: true})
	}
	return s
}

func TestRestoreDoesNotLowerTheReplicationFactor(t *testing.T) {
	l := &leader{copies: 3, copiesAtMs: 10}
	for _, tt := range [][3]int{{1, 0, 3}, {1, 11, 1}, {4, 9, 4}} {
		s := &survey{cluster: topology.Cluster{Policy: topology.Policy{Copies: tt[0], CopiesAtMs: int64(tt[1])}}}
		s.policy = l.settings(&s.cluster)
		if s.cluster.Apply(s.edit()); s.cluster.Policy.Copies != tt[2] {
			t.Errorf("%v: %+v", tt, s.cluster.Policy)
		}
	}
}

func TestMassOutage(t *testing.T) {
	for servers, want := range map[string]bool{"X-": false, "X----": false, "XX----": false, "XX---": true, "AAbbccdd": true, "AaBbcc": false, "Abbcc": false} {
		if got := surveyOf(servers).massOutage(); got != want {
			t.Errorf("%s: %v", servers, got)
		}
	}
}

func TestDiskIsLostAfterTheGracePeriodOutsideMaintenance(t *testing.T) {
	for _, tt := range []struct {
		down  time.Duration
		until int64
		want  bool
	}{{4 * time.Second, 0, false}, {5 * time.Second, 0, true}, {time.Hour, 1001, false}, {time.Hour, 1000, true}} {
		s := surveyOf("X--")
		s.disks[0].down, s.policy.MaintenanceUntilMs = tt.down, tt.until
		if got := s.edit().Lost; got[s.disks[0].Slot] != tt.want || len(got) > 1 {
			t.Errorf("%+v: %v", tt, got)
		}
	}
}
