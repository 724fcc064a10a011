package detector

import (
	"slices"
	"testing"

	"gopherwood/internal/ark/common/topology"
)

func TestSecondServerIsExcludedToo(t *testing.T) {
	r := newRig(t, 7)
	r.cut(4, 1, 2)
	r.run(2000)
	r.cut(5, 1, 2, 3)
	r.run(60_000)
	r.wantExcluded(whole(4), whole(5))
	r.view.Servers = slices.Delete(r.view.Servers, 3, 4) // its replicas have been recreated elsewhere
	r.run(200)
	r.wantExcluded(whole(5))
	if !slices.Contains(r.verdict.Down, whole(4)) {
		t.Errorf("server 4 may get replicas again: %+v", r.verdict)
	}
}

func TestTwoStalledLinksAmongFourServers(t *testing.T) {
	r := newRig(t, 4)
	r.stall(1, 2, 0)
	r.stall(3, 4, 0)
	r.run(5000)
	r.wantExcluded() // it may be an overload
	if len(r.verdict.Faults) != 2 || !r.verdict.Faults[0].Blocking || !r.verdict.Faults[1].Blocking {
		t.Errorf("the waiting writes are not reported: %#v", r.verdict.Faults)
	}
	r.cut(2, 1)
	r.cut(4, 3)
	r.run(2000)
	r.wantExcluded(topology.Exclusion{Server: 2, Disk: topology.AllDisks, Peer: 1},
		topology.Exclusion{Server: 4, Disk: topology.AllDisks, Peer: 3})
}

func TestServerWithoutHeartbeatsDoesNotPreventAnExclusion(t *testing.T) {
	for _, probed := range []bool{false, true} {
		r := newRig(t, 4)
		r.vitals[2] = nil
		r.cut(1, 2)
		r.run(6000)
		r.stall(3, 4, 0)
		want := topology.Exclusion{Server: 4, Disk: 0, Peer: 3}
		if probed {
			r.cut(4, 3)
			want.Disk = topology.AllDisks
		}
		r.run(3000)
		r.wantExcluded(want)
	}
}

// excludedAfterRepair keeps a fault for ms after it has led to an exclusion, and returns how much longer that lasts.
func (r *rig) excludedAfterRepair(ms int64) int64 {
	r.cut(4, 2, 3)
	for len(r.verdict.Exclusions) == 0 {
		r.run(100)
	}
	r.run(ms)
	r.repair()
	repaired := r.now
	for len(r.verdict.Exclusions) > 0 {
		r.run(100)
	}
	return r.now - repaired
}

func TestComplaintsThatEndWithTheExclusionBackOffUntilARestart(t *testing.T) {
	r := newRig(t, 4)
	got := []int64{r.excludedAfterRepair(0), r.excludedAfterRepair(0), r.excludedAfterRepair(0)}
	r.vitals[4].Process++
	got = append(got, r.excludedAfterRepair(0))
	if !slices.Equal(got, []int64{5000, 10_000, 20_000, 5000}) {
		t.Error(got)
	}
}

func TestExclusionEndsWithACauseThatProbesShow(t *testing.T) {
	r := newRig(t, 4)
	for i := range 5 {
		if ms := r.excludedAfterRepair(4000); ms > 100 {
			t.Errorf("after fault %d, the exclusion has lasted for another %d ms", i+1, ms)
		}
	}
}

func TestLaterEvidenceOfServersRanksFirst(t *testing.T) {
	r := newRig(t, 7)
	r.stall(2, 4, 0)
	r.stall(3, 4, 0)
	r.run(1500)
	r.stalls = nil // as the exclusion takes effect
	r.run(1200)
	r.clientMisses("a", 5)
	r.clientMisses("b", 5)
	r.run(1200)
	disk := topology.Exclusion{Server: 4, Disk: 0}
	r.wantExcluded(whole(5), disk)
	r.stall(2, 4, 0)
	r.run(200)
	r.stalls = nil
	r.run(1200)
	r.wantExcluded(disk, whole(5))
}

func TestOnlyAClientsWaitingWritesAreBlocking(t *testing.T) {
	for _, writes := range []bool{false, true} {
		r := newRig(t, 3)
		r.complain(Observer{Host: "a"}, Complaint{Kind: Unreachable, Server: 2, Harmless: !writes})
		r.run(2000)
		if len(r.verdict.Faults) != 1 || r.verdict.Faults[0].Blocking != writes {
			t.Errorf("with writes %v: %#v", writes, r.verdict.Faults)
		}
	}
}

func TestPresentTroubleOfServersPicksTheSuspect(t *testing.T) {
	for name, distraction := range map[string]func(*rig){
		"a stall that has ended": func(r *rig) {
			r.stall(3, 2, 0)
			r.run(2000)
			r.stalls = nil
			r.run(6000)
		},
		"clients that miss another server": func(r *rig) {
			r.clientMisses("a", 2)
			r.clientMisses("b", 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 3)
			distraction(r)
			r.cut(2, 1)
			r.cut(3, 1)
			r.run(2000)
			if all := r.verdict.Exclusions; len(all) == 0 || all[0].Server != 1 || all[0].Peer != 0 {
				t.Errorf("server 1 reaches nobody: %+v", r.verdict)
			}
		})
	}
}

func TestLeaderBesideADeadServerStepsDownForAServerAndAClient(t *testing.T) {
	r := newRig(t, 3)
	r.vitals[2], r.vitals[3] = nil, nil
	r.cut(1, 2)
	r.run(10_000)
	if r.verdict.StepDown {
		t.Error("it steps down for what may be a broken link")
	}
	r.clientMisses("a", 1)
	r.run(1100)
	if !r.verdict.StepDown || !r.verdict.Urgent {
		t.Errorf("it stays: %+v", r.verdict)
	}
}

func TestSuccessorsAreHealthy(t *testing.T) {
	for name, tt := range map[string]struct {
		fault func(*rig)
		want  []uint16
	}{
		"a silent follower":       {func(r *rig) { r.vitals[2] = nil }, []uint16{3}},
		"an unreachable follower": {func(r *rig) { r.cut(3, 4, 5) }, []uint16{2}},
		"one broken link":         {func(r *rig) { r.cut(3, 4) }, []uint16{2}},
		"both are silent":         {func(r *rig) { r.vitals[2], r.vitals[3] = nil, nil }, nil},
		"both miss the leader": {func(r *rig) {
			r.vitals[2], r.vitals[3] = nil, nil
			r.cut(1, 2, 3)
		}, []uint16{2, 3}},
	} {
		r := newRig(t, 5)
		r.view.Followers = []uint16{2, 3}
		tt.fault(r)
		r.run(6000)
		if !slices.Equal(r.verdict.Successors, tt.want) {
			t.Errorf("%s: got %v, want %v", name, r.verdict.Successors, tt.want)
		}
	}
}
