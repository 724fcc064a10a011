package sim

import (
	"flag"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"testing"
	"time"

	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/sim/engine"
)

// How many seeds a plain run of the tests takes: of any workload, and with the real server.
const (
	defaultSeeds = 60
	serverSeeds  = 40
)

var (
	seeds    = flag.Uint64("sim.seeds", envUint("GOPHERWOOD_SIM_SEEDS", defaultSeeds), "how many seeds to run")
	start    = flag.Uint64("sim.start", envUint("GOPHERWOOD_SIM_START", 1), "the first seed")
	profile  = flag.String("sim.profile", os.Getenv("GOPHERWOOD_SIM_PROFILE"), "what may go wrong: empty (everything), power, calm, degraded, stalls, priority, pairs, limits, async, durable or slow")
	mode     = flag.String("sim.mode", os.Getenv("GOPHERWOOD_SIM_MODE"), "safe (within the fault budget; the default) or beyond")
	workload = flag.String("sim.workload", "", "ledger, tree or server; empty: drawn from the seed")
	keep     = flag.Bool("sim.keep", false, "go on after a failure")
	traceTo  = flag.String("sim.trace", "", "write every event of the runs to this file")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // a simulation is garbage, mostly
	os.Exit(m.Run())
}

func envUint(name string, def uint64) uint64 {
	if v, err := strconv.ParseUint(os.Getenv(name), 10, 64); err == nil {
		return v
	}
	return def
}

// simulate runs a simulation that may have any workload.
func simulate(o engine.Options) *engine.Result {
	if o.NewWorkload == nil {
		o.NewWorkload = NewWorkload
	}
	return engine.Run(o)
}

// swarmStatsOf returns zeros unless the workload was "server".
func swarmStatsOf(r *engine.Result) *SwarmStats {
	stats, _ := r.Figures.(SwarmStats)
	return &stats
}

// TestServerSeeds is TestSeeds with the real server and its clients.
func TestServerSeeds(t *testing.T) {
	testenv.Long(t)
	if *workload != "" || *traceTo != "" || *seeds != defaultSeeds {
		t.Skip("TestSeeds is meant")
	}
	var swarm SwarmStats
	for seed := range uint64(serverSeeds) {
		r := simulate(engine.Options{Seed: seed + 1, Workload: "server"})
		swarm.Add(swarmStatsOf(r))
		if r.Violation != "" {
			t.Fatalf("%s\nrun it again: go test ./internal/sim -run TestSeeds -sim.workload server -sim.start %d -sim.seeds 1 -sim.trace trace.txt", r, r.Seed)
		}
	}
	for _, f := range swarm.fields() {
		if *f.N == 0 && f.N != &swarm.Undecided && !slices.Contains(swarm.Limits.fields(), f) { // TestLimits has those
			t.Errorf("in %d seeds there are no %s", serverSeeds, f.Name)
		}
	}
	if swarm.Undecided > swarm.Judged/10 {
		t.Errorf("of %d nodes that clients have witnessed %d could not be judged", swarm.Judged, swarm.Undecided)
	}
	t.Logf("clients: %s", &swarm)
}

func TestSeeds(t *testing.T) {
	var sum engine.Stats
	var swarm SwarmStats
	var events int
	var simUs int64
	began := time.Now()
	o := engine.Options{Mode: engine.Mode(*mode), Profile: engine.Profile(*profile), Workload: *workload}
	if *traceTo != "" {
		f, err := os.Create(*traceTo)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		o.Trace = f
	}
	ran := 0
	for seed := *start; seed < *start+testenv.Size(min(*seeds, 10), *seeds); seed++ {
		o.Seed = seed
		r := simulate(o)
		ran++
		events += r.Events
		simUs += r.SimUs
		sum.Add(&r.Stats)
		swarm.Add(swarmStatsOf(r))
		if r.Violation != "" {
			t.Errorf("%s\nrun it again, and shorten it: go run ./cmd/gopherwood-sim -seed %d -mode %q -profile %q -workload %q -shrink", r, seed, r.Mode, *profile, *workload)
			if !*keep {
				break
			}
		}
	}
	took := time.Since(began)
	if *seeds == defaultSeeds && ran == defaultSeeds && *profile == "" && *workload == "" && *mode == "" {
		badWeather(t, &sum)
	}
	t.Logf("%d seeds in %.1f s (%.1f a second), %.0f simulated seconds (%.0f a second), %d events\n%s",
		ran, took.Seconds(), float64(ran)/took.Seconds(), float64(simUs)/1e6, float64(simUs)/1e6/took.Seconds(), events, &sum)
	if swarm.Requests > 0 {
		t.Logf("clients: %s", &swarm)
	}
}

// badWeather fails if something hardly happens any more in the seeds that everybody runs: then they prove less than they seem to.
func badWeather(t *testing.T, sum *engine.Stats) {
	for _, f := range sum.Fields() {
		if *f.N == 0 && f.N != &sum.Halted && f.Name != "fault disaster" { // those two are for the other mode
			t.Errorf("in %d seeds there are no %s", *seeds, f.Name)
		}
	}
}
