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

// serverBugSeeds is within how many seeds each of the server's planted bugs has to be found.
const serverBugSeeds = 2000

// TestPlantedServer plants one of the server's bugs after the other and wants the simulated clients to find each: once, or with GOPHERWOOD_SIM_STARTS from so many
// starts, of which the median counts.
func TestPlantedServer(t *testing.T) {
	starts := int(envUint("GOPHERWOOD_SIM_STARTS", 1))
	only := os.Getenv("GOPHERWOOD_SIM_PLANT")
	for _, bug := range planted.Names("server") {
		if only != "" && !slices.Contains(strings.Split(only, ","), bug) || bug == "held-while-cut-off" {
			continue // the latter has a test of its own
		}
		t.Run(bug, func(t *testing.T) {
			planted.During(t, bug)
			if isFoundByKnownSeed(t, bug, starts, serverSearch(0)) {
				return
			}
			var needed []int
			var what string
			began := time.Now()
			for i := range starts {
				n, first := findServerBug(uint64(1 + i*100_000))
				needed, what = append(needed, n), first
			}
			slices.Sort(needed)
			if needed[len(needed)/2] > serverBugSeeds {
				t.Errorf("not found within %d seeds", serverBugSeeds)
			}
			t.Logf("seeds needed %v, in %.1f s: %s", needed, time.Since(began).Seconds(), what)
		})
	}
}

// TestPlantedHeldWhileCutOff: a server that has no leader keeps its clients for so long that their sessions are about to end.
func TestPlantedHeldWhileCutOff(t *testing.T) {
	planted.During(t, "held-while-cut-off")
	const timeoutMs = 6000
	seen, violation := cutOffs(1, timeoutMs)
	if violation != "" || len(seen) == 0 {
		t.Fatal(len(seen), violation)
	}
	if !slices.ContainsFunc(seen, func(f cutOff) bool { return f.ended-f.letGo < timeoutMs/3 }) {
		t.Errorf("all were let go in time: %v", seen) // some leave by themselves, since what they have written is not answered
	}
}

// TestPlantedLease: a client that is wrong about its lease thinks that it has a lock which another one has.
func TestPlantedLease(t *testing.T) {
	for _, bug := range planted.Names("lease") {
		planted.During(t, bug)
		if _, violation := heldThrough(20); !strings.Contains(violation, "has the lock with") {
			t.Errorf("%s is not found: %q", bug, violation)
		}
	}
}

// TestPlantedStalls checks that a server which answers without sufficient proof is found out.
func TestPlantedStalls(t *testing.T) {
	for _, bug := range planted.Names("stalls") {
		planted.During(t, bug)
		seed, violation := uint64(0), ""
		for violation == "" && seed < stallSeeds {
			seed++
			violation = simulate(engine.Options{Seed: seed, Profile: engine.Stalls}).Violation
		}
		if !strings.Contains(violation, "holds itself connected") {
			t.Errorf("%s is not found", bug)
		}
		t.Logf("%s, seed %d: %s", bug, seed, violation)
	}
}

// TestPlantedPairs checks that each check of the profile Pairs finds a bug.
func TestPlantedPairs(t *testing.T) {
	findings := map[string]struct {
		firstSeed uint64 // only saves time
		want      string
	}{
		"forgiven-for-each-silence":  {2, "has outlived its client"},
		"new-leader-cuts-timeouts":   {1, "after an election"},
		"leader-needs-every-voter":   {2, "has stopped leading"},
		"renewal-needs-every-server": {4, "has lost its client"},
		"silent-leader-stays":        {84, "although it reaches a working majority"},
		"lost-voter-counts-as-slow":  {1, "voters complete writes"},
		"stall-never-ends":           {21, "after the faults"},
		"ready-without-leader":       {7, "without completing a write"},
		"unready-after-election":     {1, "but is not ready"},
	}
	for _, bug := range planted.Names("pairs") {
		t.Run(bug, func(t *testing.T) {
			planted.During(t, bug)
			finding, known := findings[bug]
			if !known {
				t.Fatal("no finding is listed for this bug")
			}
			for seed, tried := finding.firstSeed, 0; tried < pairBugSeeds; seed++ {
				o := engine.Options{Seed: seed, Profile: engine.Pairs}
				if bug == "lost-voter-counts-as-slow" { // its faults are too rare to run every seed
					o.Servers = 3
					if !stallsLeaderAndCutsItsLink(engine.DrawFaultPair(seed, o.Servers)) {
						continue
					}
				}
				tried++
				if got := simulate(o).Violation; strings.Contains(got, finding.want) {
					t.Logf("seed %d: %s", seed, got)
					return
				}
			}
			t.Errorf("none of %d seeds reports %q", pairBugSeeds, finding.want)
		})
	}
}

func stallsLeaderAndCutsItsLink(p *engine.FaultPair) bool {
	stalls := func(f engine.TimedFault) bool {
		return f.Kind == engine.OutageStalledDisk && f.VictimOffset == 0 && f.UpUs == 0
	}
	cuts := func(f engine.TimedFault) bool {
		return f.Kind == engine.OutageLink && f.VictimOffset*f.PeerOffset == 0 && f.UpUs == 0
	}
	return slices.ContainsFunc(p[:], stalls) && slices.ContainsFunc(p[:], cuts)
}

// pairBugSeeds is within how many seeds each bug of the group pairs has to be found.
const pairBugSeeds = 100

// serverSearch has no undos: no bug needs them, and they would change the course of the seeds that find the rare ones early.
func serverSearch(seed uint64) engine.Options {
	noUndos := scenario{serve: func(p *serviceParams) { p.history.revives = false }}
	return engine.Options{Seed: seed, Workload: "server", NewWorkload: noUndos.newWorkload}
}

// findServerBug returns after how many seeds something is broken, and what. One more than serverBugSeeds means never.
func findServerBug(from uint64) (int, string) {
	for n := 1; n <= serverBugSeeds; n++ {
		if r := simulate(serverSearch(from + uint64(n) - 1)); r.Violation != "" {
			what, _, _ := strings.Cut(r.Violation, "\n")
			return n, "seed " + strconv.FormatUint(r.Seed, 10) + ": " + what
		}
	}
	return serverBugSeeds + 1, ""
}
