package rebalance

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/topology"
)

// tableStats describes the load on the other disks and servers when any one is lost.
type tableStats struct {
	least, most int // chains that two servers share
	mostOfDisks int // chains that two disks share
	heads       int // most minus least heads of a disk
	places      int // most minus least replicas of a disk
}

// measure counts anew, by the definitions.
func measure(t *testing.T, table [][]topology.Slot, servers int) tableStats {
	t.Helper()
	ofServers, ofDisks := make(map[[2]uint16]int), make(map[[2]topology.Slot]int)
	heads, places := make(map[topology.Slot]int), make(map[topology.Slot]int)
	for _, chain := range table {
		heads[chain[0]]++
		for i, d := range chain {
			places[d]++
			heads[d] += 0 // a disk that heads no chain counts too
			for _, o := range chain[:i] {
				if o.Server() == d.Server() {
					t.Fatalf("chain %v has a server twice", chain)
				}
				ofServers[[2]uint16{min(d, o).Server(), max(d, o).Server()}]++
				ofDisks[[2]topology.Slot{min(d, o), max(d, o)}]++
			}
		}
	}
	span := func(m map[topology.Slot]int) int {
		all := slices.Collect(maps.Values(m))
		return slices.Max(all) - slices.Min(all)
	}
	shared := slices.Collect(maps.Values(ofServers))
	if len(shared) < servers*(servers-1)/2 {
		shared = append(shared, 0)
	}
	mostOfDisks := slices.Max(slices.Collect(maps.Values(ofDisks)))
	return tableStats{slices.Min(shared), slices.Max(shared), mostOfDisks, span(heads), span(places)}
}

// TestDesignIsOptimal: no other table with three replicas spreads the load of a lost disk more evenly.
func TestDesignIsOptimal(t *testing.T) {
	for _, size := range [][2]int{
		{5, 6}, {6, 10}, {9, 8}, {12, 6}, {12, 11}, {20, 12}, {20, 57}, {31, 15}, {180, 12},
		{3, 24}, {7, 24}, {13, 24}, {24, 24}, {25, 24}, {60, 24},
	} {
		servers, places := size[0], size[1]
		t.Run(fmt.Sprintf("%dx%d", servers, places), func(t *testing.T) {
			if f := measure(t, Design(servers, servers*places/3, 3), servers); f.most-f.least > 1 ||
				f.heads > 1 || f.places != 0 {
				t.Errorf("%+v", f)
			}
		})
	}
}

// TestPlaceSpreadsOverServers: disks that share few chains may still belong to servers that share most of theirs.
func TestPlaceSpreadsOverServers(t *testing.T) {
	for _, tt := range []struct{ servers, most int }{{6, 77}, {30, 14}} {
		c := Cluster{}
		c.servers(tt.servers, "", slices.Repeat([]uint64{100}, 8)...)
		f := measure(t, Place(c.Disks, tt.servers*8*24/3, 3), tt.servers)
		if f.most > tt.most || f.mostOfDisks > 2 || f.heads > 2 || f.places != 0 {
			t.Errorf("%d servers: %+v", tt.servers, f)
		}
	}
}

func TestDesignNeedsEnoughServers(t *testing.T) {
	for servers := range 3 {
		if table := Design(servers, 4, 3); table != nil {
			t.Errorf("three replicas fit on %d servers: %v", servers, table)
		}
	}
}

func BenchmarkDesign(b *testing.B) {
	for b.Loop() {
		Design(20, 380, 3)
	}
}
