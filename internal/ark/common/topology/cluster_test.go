package topology

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// TestMergeConverges: all watchers converge on the same topology, even if updates are lost, reordered or duplicated.
func TestMergeConverges(t *testing.T) {
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 1))
		var f Cluster
		followers := make([]Cluster, 4)
		late := make([][]Cluster, len(followers)) // updates in flight
		for range 300 {
			change(r, &f)
			i := r.IntN(len(followers))
			who := &followers[i]
			late[i] = append(late[i], f.ChangesSince(who.Rev))
			if n := len(late[i]); n > 5 {
				k := r.IntN(n)
				follow(t, who, late[i][k])
				if r.IntN(3) > 0 {
					late[i] = slices.Delete(late[i], k, k+1)
				}
			}
			if r.IntN(10) == 0 {
				follow(t, who, f.ChangesSince(who.Rev))
				same(t, &f, who)
			}
		}
		for i := range followers {
			follow(t, &followers[i], f.ChangesSince(followers[i].Rev))
			same(t, &f, &followers[i])
		}
	}
}

// change makes a random change to a cluster.
func change(r *rand.Rand, f *Cluster) {
	switch r.IntN(6) {
	case 0:
		if f.ID == 0 {
			f.ID, f.Rev = 7, f.Rev+1
		}
	case 1, 2:
		disks := make([]uint64, 1+r.IntN(3))
		for i := range disks {
			disks[i] = r.Uint64N(f.Disks + 1)
		}
		_, _ = f.Join(Server{ID: 1 + uint16(r.IntN(6)), Addr: string(rune('a' + r.IntN(3))), Disks: disks}) // it knows of these disks
	case 3:
		if len(f.Tables) < 5 {
			_ = f.Bootstrap([][]Slot{{SlotOf(1, 0)}, {SlotOf(2, 0), SlotOf(3, 0)}}) // they may not have come
		}
	default:
		if n := len(f.Chains); n > 0 {
			c := f.Chains[r.IntN(n)]
			f.UpdateChains([]Chain{{ID: c.ID, Version: c.Version + uint64(r.IntN(3)), Members: []Member{{Target: 1, Incarnation: r.Uint64N(9)}}}}, 0)
		}
	}
}

// follow merges an update. Earlier copies of the cluster must not change.
func follow(t *testing.T, f *Cluster, delta Cluster) {
	t.Helper()
	old := *f
	copied := Cluster{ID: old.ID, Rev: old.Rev, Disks: old.Disks, Servers: slices.Clone(old.Servers), Tables: slices.Clone(old.Tables), Chains: slices.Clone(old.Chains)}
	f.Merge(delta)
	if !reflect.DeepEqual(normal(old), normal(copied)) {
		t.Fatal("a fleet that somebody has got changes")
	}
	if f.Rev < old.Rev {
		t.Fatalf("it goes back from %d to %d", old.Rev, f.Rev)
	}
}

// same compares everything but the disk count, which watchers do not receive.
func same(t *testing.T, f, o *Cluster) {
	t.Helper()
	a, b := normal(*f), normal(*o)
	if a.Disks, b.Disks = 0, 0; !reflect.DeepEqual(a, b) {
		t.Fatalf("the fleet is\n%+v\nand somebody who follows it has\n%+v", a, b)
	}
}

// normal has no empty lists.
func normal(f Cluster) Cluster {
	if len(f.Servers) == 0 {
		f.Servers = nil
	}
	if len(f.Tables) == 0 {
		f.Tables = nil
	}
	if len(f.Chains) == 0 {
		f.Chains = nil
	}
	return f
}

func TestJoin(t *testing.T) {
	var f Cluster
	for _, tt := range []struct {
		id    uint16
		addr  string
		disks []uint64
		want  []uint64
		err   error
		rev   uint64
	}{
		{2, "b", []uint64{0, 0}, []uint64{1, 2}, nil, 1},
		{1, "a", []uint64{0}, []uint64{3}, nil, 2},
		{2, "b", []uint64{1, 2}, []uint64{1, 2}, nil, 2}, // it has been started again
		{2, "c", []uint64{1, 2}, []uint64{1, 2}, nil, 3}, // elsewhere
		{2, "c", []uint64{1, 0}, []uint64{1, 4}, nil, 4}, // with an empty disk in the place of a lost one
		{3, "d", nil, nil, ErrDiskCount, 4},
		{3, "d", make([]uint64, MaxDisks+1), nil, ErrDiskCount, 4},
	} {
		disks, err := f.Join(Server{ID: tt.id, Addr: tt.addr, Disks: tt.disks})
		if !slices.Equal(disks, tt.want) || !errors.Is(err, tt.err) || f.Rev != tt.rev {
			t.Errorf("%+v: disks %d, %v, revision %d", tt, disks, err, f.Rev)
		}
	}
	if s, ok := f.Server(2); !ok || s.Addr != "c" || len(f.Servers) != 2 {
		t.Errorf("%+v", f.Servers)
	}
}

func TestBootstrap(t *testing.T) {
	f := Cluster{}
	if _, err := f.Join(Server{ID: 1, Disks: []uint64{0}}); err != nil {
		t.Fatal(err)
	}
	before := f
	if err := f.Bootstrap([][]Slot{{SlotOf(1, 0)}, {SlotOf(1, 1)}}); err == nil || !reflect.DeepEqual(f, before) {
		t.Errorf("a chain on a disk that isn't there: %v, %+v", err, f)
	}
	for table := range 2 {
		if err := f.Bootstrap([][]Slot{{SlotOf(1, 0)}, {SlotOf(1, 0)}}); err != nil {
			t.Fatal(err)
		}
		if want := []uint32{uint32(2 * table), uint32(2*table + 1)}; !slices.Equal(f.Tables[table].Chains, want) {
			t.Errorf("table %d has chains %d", table, f.Tables[table].Chains)
		}
	}
	for i, c := range f.Chains {
		if int(c.ID) != i || c.Version != 1 || c.Members[0].Target.Chain() != c.ID || c.Members[0].Target.Slot() != SlotOf(1, 0) || c.Members[0].Disk != 1 {
			t.Errorf("chain %d is %+v", i, c)
		}
	}
	if f.UpdateChains([]Chain{{ID: 1, Version: 3}}, 0) || f.UpdateChains([]Chain{{ID: 9, Version: 2}}, 0) || !f.UpdateChains([]Chain{{ID: 1, Version: 2}}, 0) || f.UpdateChains([]Chain{{ID: 1, Version: 2}}, 0) {
		t.Error("only the next version is one")
	}
}

func TestIsInOneRack(t *testing.T) {
	for racks, want := range map[string]bool{"a,a,a": true, "a,a,b": false, "a,b,a": false, ",,": false, "a": false} {
		var f Cluster
		var c Chain
		for i, rack := range strings.Split(racks, ",") {
			f.Servers = append(f.Servers, Server{ID: uint16(i + 1), Rack: rack})
			c.Members = append(c.Members, Member{Target: TargetOf(0, SlotOf(uint16(i+1), 0))})
		}
		if got := f.IsInOneRack(&c); got != want {
			t.Errorf("racks %q: got %v", racks, got)
		}
	}
}
