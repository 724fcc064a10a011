package state

import (
	"maps"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/topology"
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
