package sim

import (
	"slices"
	"testing"

	"gopherwood/internal/sim/engine"
)

// quietly is a small, healthy ensemble of three.
func quietly(p *engine.Params) {
	p.Workload, p.Observers = "ledger", 0
	p.TickUs, p.ElectionTicks, p.HeartbeatTicks = 10*millisecond, 50, 5
	p.MinUs, p.DelayUs, p.SyncUs, p.GatherUs = 100, 100, 300, 0
	p.Clients, p.SubmitUs, p.Bulk = 4, 20*millisecond, false
	p.SnapshotBytes, p.SegmentBytes = 256<<10, 256<<10
	p.FaultPhase = 12 * second
}

// gapsAfter runs healthy ensembles in which something happens to the leader again and again, and returns how long it took each
// time, in simulated microseconds, until a command was answered in a later term. Ascending.
func gapsAfter(t *testing.T, happens func(*engine.Server)) []int64 {
	t.Helper()
	var gaps []int64
	for seed := range uint64(4) {
		var from int64
		var term uint64
		o := engine.Options{Seed: seed + 1, Profile: engine.Calm, Servers: 3, Tune: quietly}
		o.OnAck = func(s *engine.Simulation, of uint64) {
			if from > 0 && of > term {
				gaps = append(gaps, s.Now-from)
				from = 0
			}
		}
		o.Story = func(s *engine.Simulation) {
			for i := range int64(5) {
				s.After((2*i+2)*second, func() {
					v := s.Leader()
					if v == nil {
						s.Fail("nobody leads a healthy ensemble")
					}
					from, term = s.Now, v.Process.Lead.Term
					happens(v)
					v.RestartIn(1000 * millisecond)
				})
			}
		}
		if r := simulate(o); r.Violation != "" {
			t.Fatal(r)
		}
	}
	if len(gaps) != 20 {
		t.Fatalf("%d leaders were lost and %d times another one went on", 20, len(gaps))
	}
	slices.Sort(gaps)
	t.Logf("median %d ms, worst %d ms", gaps[len(gaps)/2]/millisecond, gaps[len(gaps)-1]/millisecond)
	return gaps
}

// TestLeaderDies holds that an ensemble goes on at once when its leader's process dies: the others see its connections close and do not
// wait for an election timeout, which is 500 to 1,000 ms here.
func TestLeaderDies(t *testing.T) {
	gaps := gapsAfter(t, (*engine.Server).Kill)
	if median, worst := gaps[len(gaps)/2], gaps[len(gaps)-1]; median > 100*millisecond || worst > 400*millisecond {
		t.Errorf("median %d ms, worst %d ms", median/millisecond, worst/millisecond)
	}
}

// TestLeaderLosesPower holds that an election timeout is enough where nobody says goodbye.
func TestLeaderLosesPower(t *testing.T) {
	gaps := gapsAfter(t, (*engine.Server).LosePower)
	if worst := gaps[len(gaps)-1]; worst > 2500*millisecond {
		t.Errorf("worst %d ms", worst/millisecond)
	}
}
