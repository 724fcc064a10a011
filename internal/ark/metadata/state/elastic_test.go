package state

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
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
