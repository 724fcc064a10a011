package sim

import (
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/sim/engine"
)

// applySeeds is how many seeds a plain run of the tests takes of each profile with an applier.
const applySeeds = 16

func TestApplyProfiles(t *testing.T) {
	testenv.Long(t)
	var sum engine.Stats
	run := func(o engine.Options) {
		r := simulate(o)
		if sum.Add(&r.Stats); r.Violation != "" {
			t.Fatalf("profile %s, %s", o.Profile, r)
		}
	}
	for seed := range uint64(applySeeds) {
		run(engine.Options{Seed: seed + 1, Profile: engine.Durable})
		run(engine.Options{Seed: seed + 1, Profile: [...]engine.Profile{engine.Async, engine.Slow}[seed%2]})
	}
	run(engine.Options{Seed: 1, Profile: engine.Async, Workload: "ledger", Tune: flooded})
	run(engine.Options{Seed: 1, Profile: engine.Durable, Servers: 3, Tune: lagging})
	for _, f := range sum.ApplyFields() {
		if *f.N == 0 {
			t.Errorf("in these seeds there are no %s", f.Name)
		}
	}
}

// flooded has a hung leader get more commands than it may queue.
func flooded(p *engine.Params) {
	p.SetWeights(map[string]int{"flood": 1})
	p.FaultPhase = 2 * second
}

// lagging has members fall behind the log while their views are open, and crash while they install a snapshot.
func lagging(p *engine.Params) {
	p.SetWeights(map[string]int{"partition": 4, "power": 1})
	p.FaultPhase, p.FaultUs = 4*second, 200*millisecond
	p.KeepBytes, p.SnapshotBytes, p.SlowViews, p.InstallCrash = 0, 1<<10, 0.3, 0.15
}

func TestAScriptKeepsTheApplyModes(t *testing.T) {
	o := engine.Options{Seed: 3, Profile: engine.Durable}
	script, err := engine.ReadScript(strings.NewReader(engine.Draw(&o).String()))
	if err != nil {
		t.Fatal(err)
	}
	if want, got := simulate(o), simulate(engine.Options{Script: script}); got.Hash != want.Hash || got.Stats.Apply.Commits == 0 {
		t.Errorf("the seed gives %s\nand its script %s", want, got)
	}
}
