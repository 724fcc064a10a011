package sim

import (
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
)

// applySeeds is how many seeds a plain run of the tests takes of each profile with an applier.
const applySeeds = 16

func TestApplyProfiles(t *testing.T) {
	testenv.Long(t)
	var sum Stats
	run := func(o Options) {
		r := simulate(o)
		if sum.Add(&r.Stats); r.Violation != "" {
			t.Fatalf("profile %s, %s", o.Profile, r)
		}
	}
	for seed := range uint64(applySeeds) {
		run(Options{Seed: seed + 1, Profile: Durable})
		run(Options{Seed: seed + 1, Profile: [...]Profile{Async, Slow}[seed%2]})
	}
	run(Options{Seed: 1, Profile: Async, Workload: "ledger", Tune: flooded})
	run(Options{Seed: 1, Profile: Durable, Servers: 3, Tune: lagging})
	for _, f := range sum.ApplyFields() {
		if *f.N == 0 {
			t.Errorf("in these seeds there are no %s", f.Name)
		}
	}
}

// flooded has a hung leader get more commands than it may queue.
func flooded(p *Params) {
	p.SetWeights(map[string]int{"flood": 1})
	p.FaultPhase = 2 * second
}

// lagging has members fall behind the log while their views are open, and crash while they install a snapshot.
func lagging(p *Params) {
	p.SetWeights(map[string]int{"partition": 4, "power": 1})
	p.FaultPhase, p.FaultUs = 4*second, 200*millisecond
	p.KeepBytes, p.SnapshotBytes, p.SlowViews, p.InstallCrash = 0, 1<<10, 0.3, 0.15
}

func TestAScriptKeepsTheApplyModes(t *testing.T) {
	o := Options{Seed: 3, Profile: Durable}
	script, err := ReadScript(strings.NewReader(Draw(&o).String()))
	if err != nil {
		t.Fatal(err)
	}
	if want, got := simulate(o), simulate(Options{Script: script}); got.Hash != want.Hash || got.Stats.Apply.Commits == 0 {
		t.Errorf("the seed gives %s\nand its script %s", want, got)
	}
}
