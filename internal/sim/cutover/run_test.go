package cutover

import (
	"context"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"testing"

	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/sim/bubble"
)

var seeds = bubble.SeedFlags("cutover", defaultSeeds, 1)

// coverageSeeds is how many seeds are enough for everything in expectedKinds to occur.
const coverageSeeds = 1000

// variants are the branches that are in no table.
var variants = []string{
	"trial", "repeated", "resumed", "dry run succeeds", "dry run fails", "start a standby", "files are copied", "files are not copied",
	"phase: elected", "phase: returning", "phase: returned", "window: rival", "window: stale", "reported", "blocked",
	"command during slowness",
	"remedy: back", "remedy: undo", "remedy: restart the standby", "remedy: start the old servers",
	"remedy: empty the old data directories", "remedy: give ZooKeeper its own members",
}

// TestMain makes it a crash if a server resolves a name outside the simulated network.
func TestMain(m *testing.M) {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		panic("a name is resolved on the real network")
	}}
	debug.SetGCPercent(400) // the heap is small, and a quarter of the time would go into collecting it
	os.Exit(m.Run())
}

func mustPass(t *testing.T, o Options) bubble.Result { return seeds.Check(t, Run(t, o)) }

func (o Options) runSeed(t *testing.T, seed uint64) bubble.Result {
	o.Seed = seed
	return Run(t, o)
}

func TestSeeds(t *testing.T) {
	seeds.Count = testenv.Size(min(seeds.Count, 3), seeds.Count)
	counts := seeds.Run(t, Options{}.runSeed)
	seeds.CheckCoverage(t, counts, expectedKinds(), coverageSeeds)
}

// expectedKinds lists the events that must occur in coverageSeeds seeds.
func expectedKinds() []string {
	kinds := slices.Clone(variants)
	for _, a := range actionTable {
		kinds = append(kinds, "action: "+a.name)
	}
	for _, c := range commandTable {
		kinds = append(kinds, c.name+" succeeds", c.name+" fails")
	}
	for _, m := range mishaps {
		kinds = append(kinds, "mishap: "+string(m))
	}
	for _, f := range faultTable {
		kinds = append(kinds, "fault: "+f.name)
	}
	for _, s := range bubble.Slownesses {
		kinds = append(kinds, "slowness: "+s.String())
	}
	return kinds
}
