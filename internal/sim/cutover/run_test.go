package cutover

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"gopherwood/internal/sim/bubble"
)

var (
	seeds   = flag.Uint64("cutover.seeds", defaultSeeds, "how many seeds to run")
	start   = flag.Uint64("cutover.start", 1, "the first seed")
	verbose = flag.Bool("cutover.trace", false, "print the trace of runs that pass, too")
)

// coverageSeeds is how many seeds are enough for everything in checkCoverage to occur.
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

func mustPass(t *testing.T, o Options) Result {
	r := Run(t, o)
	if r.Failure != "" {
		t.Errorf("%s\n\nseed %d: %s", r.Trace, o.Seed, r.Failure)
	} else if *verbose {
		t.Log(r.Trace)
	}
	return r
}

func TestSeeds(t *testing.T) {
	counts, elapsed := map[string]int{}, time.Duration(0)
	for seed := *start; seed < *start+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := mustPass(t, Options{Seed: seed})
			elapsed += r.Elapsed
			for kind, n := range r.Counts {
				counts[kind] += n
			}
		})
	}
	t.Logf("%d seeds from %d, %v of virtual time", *seeds, *start, elapsed.Round(time.Second))
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%6d %s", counts[kind], kind)
	}
	if *seeds >= coverageSeeds {
		checkCoverage(t, counts)
	}
}

func checkCoverage(t *testing.T, counts map[string]int) {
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
	for _, kind := range kinds {
		if counts[kind] == 0 {
			t.Errorf("%q never occurred", kind)
		}
	}
}
