//go:build planted

package sim

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/sim/engine"
	"gopherwood/internal/sim/planted"
)

const (
	// plantedSeeds is within how many seeds every planted bug has to be found.
	plantedSeeds = 2000
	// startsApart is how far the starts of several searches are from each other.
	startsApart = 100_000
)

// knownSeeds are the first seeds that find the bugs which take long to find, by the name of the subtest. They only save
// time: if a change to the simulator makes one miss, the search starts at 1 and logs the seed to put here.
var knownSeeds = map[string]uint64{
	"barrier-read-unawaited": 46,
	"config-early":           13,
	"election-not-awaited":   9,
	"id-reused-after-wipe":   22,
	"late-answer-dropped":    21,
	"late-expiry":            18,
	"leader-clock-trusted":   14,
	"log-cut-at-corruption":  33,
	"lost-wakeup":            31,
	"moved-not-ended":        75,
	"no-resend":              30,
	"page-cache-believed":    12,
	"pair-is-no-majority":    630,
	"rearm-by-mzxid":         10,
	"resume-awaits-disk":     8,
	"session-not-followed":   313,
	"slow-link-is-silence":   26,
	"snapshot-state-ahead":   19,
	"stale-read":             25,
	"tie-breaker-campaigns":  45,
}

// isFoundByKnownSeed tries the bug's entry in knownSeeds, unless several starts are to measure how hard it is to find.
func isFoundByKnownSeed(t *testing.T, name string, starts int, o engine.Options) bool {
	t.Helper()
	if o.Seed = knownSeeds[name]; o.Seed == 0 || starts > 1 {
		return false
	}
	what, _, _ := strings.Cut(simulate(o).Violation, "\n")
	if what == "" {
		t.Logf("seed %d no longer finds it; update knownSeeds", o.Seed)
		return false
	}
	t.Logf("known seed %d: %s", o.Seed, what)
	return true
}

// search is how a bug is looked for: by every seed that there is, unless it needs something that is rare.
type search struct {
	bug  string
	name string
	o    engine.Options
}

// searches are one for each bug, and another one for what is found in two ways.
func searches() []search {
	var all []search
	for _, b := range planted.Names("engine") {
		s := search{bug: b, name: b}
		if b == "pair-is-no-majority" {
			s.o = engine.Options{Workload: "ledger", Servers: 5}
		}
		all = append(all, s)
	}
	for _, b := range planted.Names("apply") {
		all = append(all, search{bug: b, name: b, o: applySearch(b)})
	}
	for _, b := range planted.Names("slowness") {
		all = append(all, search{bug: b, name: b, o: slownessSearch(b)})
	}
	for _, b := range planted.Names("priority") {
		all = append(all, search{bug: b, name: b, o: engine.Options{Profile: engine.Priority}})
	}
	for _, b := range planted.Names("readlease") {
		all = append(all, search{bug: b, name: b, o: engine.Options{Profile: engine.Leases}})
	}
	// A log that is not synced is found by counting durable copies. It has to be found, too, by what is lost.
	return append(all, search{bug: "sync-left-out", name: "sync-left-out, by what is lost", o: engine.Options{Blind: true}})
}

// applySearch is the profile in which a bug of the group apply shows within a few seeds.
func applySearch(b string) engine.Options {
	switch b {
	case "barrier-before-apply", "term-before-apply", "snapshot-state-ahead":
		return engine.Options{Profile: engine.Async}
	case "raft-answered-early":
		return engine.Options{Profile: engine.Async, Workload: "ledger", Tune: flooded}
	case "hung-leader-stays":
		return engine.Options{Profile: engine.Slow}
	case "restore-during-view":
		return engine.Options{Profile: engine.Async, Servers: 3, Tune: lagging}
	case "snapshot-dropped-early":
		return engine.Options{Profile: engine.Durable, Servers: 3, Tune: lagging}
	}
	return engine.Options{Profile: engine.Durable}
}

// slownessSearch is the profile in which a bug of the group slowness shows.
func slownessSearch(b string) engine.Options {
	switch b {
	case "late-answer-confirms-all":
		return engine.Options{Workload: "ledger"}
	case "expiring-revalidated":
		return lateReturns()
	}
	return engine.Options{Profile: engine.Degraded}
}

// TestPlanted plants one bug after the other and wants each to be found: once, or with GOPHERWOOD_SIM_STARTS from so many starts. Of these the median counts.
func TestPlanted(t *testing.T) {
	starts := int(envUint("GOPHERWOOD_SIM_STARTS", 1))
	only := os.Getenv("GOPHERWOOD_SIM_PLANT")
	for _, s := range searches() {
		if only != "" && !slices.Contains(strings.Split(only, ","), s.bug) {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			planted.During(t, s.bug)
			if isFoundByKnownSeed(t, s.name, starts, s.o) {
				return
			}
			var needed []int
			var what string
			began := time.Now()
			for i := range starts {
				n, first := s.find(uint64(1 + i*startsApart))
				needed, what = append(needed, n), first
			}
			slices.Sort(needed)
			median := needed[len(needed)/2]
			if median > plantedSeeds {
				t.Errorf("not found within %d seeds", plantedSeeds)
			}
			t.Logf("seeds needed %v, median %d, in %.1f s: %s", needed, median, time.Since(began).Seconds(), what)
		})
	}
}

// find returns after how many seeds something is broken, and what. One more than plantedSeeds means never.
func (s *search) find(from uint64) (int, string) {
	o := s.o
	for n := 1; n <= plantedSeeds; n++ {
		o.Seed = from + uint64(n) - 1
		if r := simulate(o); r.Violation != "" {
			what, _, _ := strings.Cut(r.Violation, "\n")
			return n, "seed " + strconv.FormatUint(o.Seed, 10) + ": " + what
		}
	}
	return plantedSeeds + 1, ""
}

// TestShrink shortens what a planted bug does, and holds that the script shows the same mistake when it is read from text, and none without the bug.
func TestShrink(t *testing.T) {
	for _, bug := range []string{"stale-read", "late-expiry"} {
		planted.During(t, bug)
		s := search{bug: bug}
		from := knownSeeds[bug]
		n, what := s.find(from)
		k := engine.Shrinking{Options: engine.Options{Seed: from + uint64(n) - 1, NewWorkload: NewWorkload}, Runs: 150}
		script, r, err := k.Shrink()
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%s: %s\nshortened from %s\n%s", bug, what, engine.Draw(&k.Options).Size(), script)
		if before := engine.Draw(&k.Options); len(script.Faults) > len(before.Faults)/2 && len(before.Faults) > 3 {
			t.Errorf("%s: %d faults are left of %d", bug, len(script.Faults), len(before.Faults))
		}
		again, err := engine.ReadScript(strings.NewReader(script.String()))
		if err != nil {
			t.Fatal(err)
		}
		if got := simulate(engine.Options{Script: again}); got.Violation != r.Violation || got.Hash != r.Hash {
			t.Errorf("%s: read from text, the script breaks %q (%x), not %q (%x)", bug, got.Violation, got.Hash, r.Violation, r.Hash)
		}
		planted.During(t, "")
		if got := simulate(engine.Options{Script: again}); got.Violation != "" {
			t.Errorf("without the bug: %s", got)
		}
	}
}
