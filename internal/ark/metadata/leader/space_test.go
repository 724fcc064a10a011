package leader

import (
	"slices"
	"testing"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

func TestSpaceOf(t *testing.T) {
	type disks = []wire.DiskState
	small, large := wire.DiskState{Free: ReserveBytes + 60, Used: 30}, wire.DiskState{Free: ReserveBytes + 600, Used: 30}
	for name, tt := range map[string]struct {
		servers  []disks // nil: not heard from
		draining bool    // the first server's disk
		want     wire.Space
	}{
		"no disks":                    {servers: []disks{nil}},
		"one server":                  {servers: []disks{{small, large}}, want: wire.Space{Total: 720, Free: 660}},
		"the fullest server decides":  {servers: []disks{{large}, {small}, {large}}, want: wire.Space{Total: 90, Free: 60}},
		"more servers than replicas":  {servers: []disks{{large}, {large}, {large}, {large}}, want: wire.Space{Total: 840, Free: 800}},
		"a disk is into its reserve":  {servers: []disks{{{Free: 1, Used: 30}}, {large}, {large}}, want: wire.Space{Total: 30}},
		"a silent server, a bad disk": {servers: []disks{nil, {small}, {small}, {small, {Free: 1 << 40, Bad: "failed"}}}, want: wire.Space{Total: 90, Free: 60}},
		"a draining disk":             {servers: []disks{{large}, {small}, {small}, {small}}, draining: true, want: wire.Space{Total: 90, Free: 60}},
	} {
		f, heard := topology.Cluster{Policy: topology.Policy{Copies: 3}}, map[uint16]*serverReport{}
		for i, d := range tt.servers {
			if f.Servers = append(f.Servers, topology.Server{ID: uint16(i + 1)}); d != nil {
				heard[uint16(i+1)] = &serverReport{Heartbeat: wire.Heartbeat{Disks: d}}
			}
		}
		if tt.draining {
			f.Servers[0].Usage = []topology.Usage{{Mode: topology.Draining}}
		}
		if got := spaceOf(&f, heard, &pressure{}); got != tt.want {
			t.Errorf("%s: %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestFullDisksBlockTheirPartners(t *testing.T) {
	out := clusterWith("1", "12", "34")
	out.Chains[0].Members[0].State = topology.Out
	for name, tt := range map[string]struct {
		cluster topology.Cluster
		blocked []uint16
		free    uint64
	}{
		"none is full":                  {clusterWith("", "12", "34"), nil, 200},
		"the partner has no other":      {clusterWith("1", "12", "34"), []uint16{1, 2}, 100},
		"the partner has a later chain": {clusterWith("1", "12", "23", "34"), []uint16{1}, 150},
		"and an earlier chain":          {clusterWith("1", "23", "12", "34"), []uint16{1}, 150},
		"every chain is full":           {clusterWith("13", "12", "34"), []uint16{1, 2, 3, 4}, 200}, // new files then use any
		"the full disk takes no writes": {out, nil, 200},
	} {
		var blocked []uint16
		heard := map[uint16]*serverReport{}
		for id := uint16(1); id <= 4; id++ {
			heard[id] = &serverReport{Heartbeat: wire.Heartbeat{Disks: []wire.DiskState{{Free: ReserveBytes + 100, Used: 10}}}}
			if blockedDisks(&tt.cluster)[topology.SlotOf(id, 0)] {
				blocked = append(blocked, id)
			}
		}
		want := wire.Space{Total: tt.free + 20, Free: tt.free}
		if got := spaceOf(&tt.cluster, heard, &pressure{}); got != want || !slices.Equal(blocked, tt.blocked) {
			t.Errorf("%s: %+v with %v blocked, want %+v with %v", name, got, blocked, want, tt.blocked)
		}
	}
}

// TestFit compares with placing one byte at a time on the servers that have the most room.
func TestFit(t *testing.T) {
	sizes := []uint64{0, 1, 4, 15}
	for n := range 1 << 8 {
		space := []uint64{sizes[n&3], sizes[n>>2&3], sizes[n>>4&3], sizes[n>>6]}
		for copies := 1; copies <= len(space); copies++ {
			var want uint64
			for left := slices.Sorted(slices.Values(space)); left[len(left)-copies] > 0; want++ {
				for i := range copies {
					left[len(left)-1-i]--
				}
				slices.Sort(left)
			}
			if got := fit(slices.Clone(space), copies); got != want {
				t.Fatalf("%d copies in %v: %d, want %d", copies, space, got, want)
			}
		}
	}
}

// clusterWith has four servers with one disk each, and one table. A chain is the digits of its servers, and needs two.
func clusterWith(full string, chains ...string) topology.Cluster {
	f := topology.Cluster{Rev: 1, Level: topology.MinLevel, Policy: topology.Policy{Copies: 2}, Tables: make([]topology.Table, 1)}
	for id := range uint16(4) {
		f.Servers = append(f.Servers, topology.Server{ID: id + 1, Disks: []uint64{1}, Usage: make([]topology.Usage, 1)})
	}
	for _, digit := range full {
		f.Servers[digit-'1'].Usage[0].Full = true
	}
	for i, servers := range chains {
		c := topology.Chain{ID: uint32(i), Min: 2}
		for _, digit := range servers {
			c.Members = append(c.Members, topology.Member{Target: topology.TargetOf(c.ID, topology.SlotOf(uint16(digit-'0'), 0))})
		}
		f.Chains, f.Tables[0].Chains = append(f.Chains, c), append(f.Tables[0].Chains, c.ID)
	}
	return f
}
