package masters

import (
	"maps"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// clusterWith has four servers with one disk each, and one table. A chain is the digits of its servers, and needs two.
func clusterWith(full string, chains ...string) topology.Cluster {
	f := topology.Cluster{Rev: 1, Level: levelBuffered, Policy: topology.Policy{Copies: 2}, Tables: make([]topology.Table, 1)}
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

func TestLayoutsAvoidFullChains(t *testing.T) {
	for name, tt := range map[string]struct {
		cluster topology.Cluster
		want    []int
	}{
		"none is full":               {clusterWith("", "12", "23", "34", "41"), []int{0, 1, 2, 3}},
		"one disk is full":           {clusterWith("3", "12", "23", "34", "41"), []int{0, 3}},
		"all are full":               {clusterWith("13", "12", "23", "34", "41"), []int{0, 1, 2, 3}},
		"full and read-only ones":    {clusterWith("1", "12", "2", "34", "41"), []int{2}},
		"all writable ones are full": {clusterWith("1", "12", "2", "3", "41"), []int{0, 3}},
	} {
		s, used := newState(t), map[int]bool{}
		for s.cluster = tt.cluster; s.files < 8; s.files++ {
			l := s.layout()
			for chunk := range uint64(8) {
				used[int(l.Chain(chunk, len(s.cluster.Chains)))] = true
			}
		}
		if got := slices.Sorted(maps.Keys(used)); !slices.Equal(got, tt.want) {
			t.Errorf("%s: new files use chains %v, want %v", name, got, tt.want)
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
			heard[id] = &serverReport{disks: []wire.DiskState{{Free: ReserveBytes + 100, Used: 10}}}
			if blockedDisks(&tt.cluster)[topology.SlotOf(id, 0)] {
				blocked = append(blocked, id)
			}
		}
		want := wire.Space{Total: tt.free + 20, Free: tt.free}
		if got := spaceOf(&tt.cluster, heard, &rooms{}); got != want || !slices.Equal(blocked, tt.blocked) {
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
