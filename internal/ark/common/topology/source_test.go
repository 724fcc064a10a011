package topology

import "testing"

func fresh(served, seq uint64) Freshness {
	return Freshness{Served: served, Stored: [2]uint64{served, seq}, Committed: [2]uint64{served, seq}}
}

// strictRig is a chain of three that needs two replicas for a write.
func strictRig(t *testing.T) *rig {
	r := newRig(t, 3)
	r.j.MinCopies, r.j.times.Gather = 2, 300
	r.run(50)
	return r
}

func (r *rig) stop(ids ...TargetID) {
	for _, id := range ids {
		delete(r.up, id)
	}
	r.run(150)
}

func (r *rig) restart(id TargetID, disk uint64, f Freshness) {
	r.up[id] = &Report{Target: id, Disk: disk, Incarnation: 2, Fresh: f}
}

func TestLastReplicaLostDuringResync(t *testing.T) {
	r := strictRig(t)
	r.stop(1)
	r.stop(2)
	r.want("3 serving, 2 last, 1 out")
	if r.c.Writable() {
		t.Error("one replica takes writes")
	}
	r.restart(2, 1, Freshness{})
	r.run(20)
	r.want("3 serving, 2 syncing, 1 out")
	r.restart(3, 2, Freshness{}) // with an empty disk
	r.run(20)
	r.want("2 serving, 3 syncing, 1 out")
}

func TestFreshestResumes(t *testing.T) {
	torn := fresh(2, 9)
	torn.Torn = true
	for name, first := range map[string]Freshness{"fewer writes": fresh(2, 5), "an earlier version": fresh(1, 50), "a dropped write": torn} {
		t.Run(name, func(t *testing.T) {
			r := strictRig(t)
			r.stop(1, 2, 3)
			r.restart(1, 1, first)
			r.run(200)
			r.want("1 last, 2 last, 3 last")
			r.restart(2, 1, fresh(2, 9))
			r.run(400)
			r.want("2 serving, 1 syncing, 3 last")
		})
	}
}

func TestStaleSourceIsDemoted(t *testing.T) {
	r := strictRig(t)
	r.stop(1, 2, 3)
	r.restart(1, 1, fresh(2, 5))
	r.run(400)
	r.want("1 serving, 2 last, 3 last")
	r.restart(2, 1, fresh(2, 9))
	r.run(50)
	r.want("1 serving, 2 last, 3 last") // its lease is not over
	r.run(400)
	r.want("2 serving, 1 syncing, 3 last")
}

// TestRestoredChain: the backup has member 3 as out, and the disks know better.
func TestRestoredChain(t *testing.T) {
	r := strictRig(t)
	r.stop(3)
	f := Cluster{Chains: []Chain{r.c}}
	f.BeginEpoch(1000)
	if r.c = f.Chains[0]; r.c.Version != 1000<<EpochShift {
		t.Errorf("version %d", r.c.Version)
	}
	r.restart(1, 1, fresh(3, 5))
	r.restart(2, 2, Freshness{})
	r.run(1000)
	r.want("1 last, 2 last, 3 out") // the lost disk and the absent one may have had later writes
	r.restart(3, 1, fresh(8, 1))
	r.run(20)
	r.want("3 serving, 1 syncing, 2 out")
}

func TestPromotion(t *testing.T) {
	r := strictRig(t)
	if _, ok := r.j.Promotion(r.now, &r.c); ok {
		t.Error("an available chain can be promoted")
	}
	r.stop(3)
	r.stop(1, 2)
	r.restart(1, 2, Freshness{})
	r.run(1000)
	empty, _ := r.j.Promotion(r.now, &r.c)
	r.restart(3, 1, fresh(2, 5))
	r.run(1000)
	r.want("1 last, 2 last, 3 out")
	if r.j.Propose(r.now, &r.c, &empty) {
		t.Error("an empty disk is promoted although a better one has come")
	}
	if next, ok := r.j.Promotion(r.now, &r.c); !ok || !r.j.Propose(r.now, &r.c, &next) || !r.c.Advance(next) {
		t.Fatalf("no promotion: %v", next)
	}
	r.run(20)
	r.want("3 serving, 1 syncing, 2 out")
}
