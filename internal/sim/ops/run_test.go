package ops

import (
	"flag"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gopherwood/internal/sim/bubble"
)

var (
	seeds   = bubble.SeedFlags("ops", envUint("GOPHERWOOD_OPS_SEEDS", 4), envUint("GOPHERWOOD_OPS_START", 1))
	actions = flag.String("ops.actions", "", "comma-separated actions; empty: drawn from the seed")
	voters  = flag.Int("ops.voters", 0, "voters at the start; 0: drawn from the seed")
)

// coverageSeeds is how many seeds are enough for every action, variant and fault to occur.
const coverageSeeds = 1000

// variants are the branches within actions.
var variants = []string{
	"backup: cut off", "backup: sole survivor", "restore: twice", "recover: several survivors",
	"rebuild: interrupted", "rebuild: repeated", "rebuild: old members return",
	"edit: repeated restart", "edit: removed servers return", "edit: addresses after a disk replacement",
	"command: add", "command: remove", "corrupt: log", "corrupt: leader", "corrupt: follower", "corrupt: restarted",
	"remedy: start", "remedy: empty directory", "remedy: cluster add", "remedy: cluster recover",
	"remedy: set aside", "remedy: give up old data", "left behind: reported",
	"survivor: set aside", "survivor: given up", "survivor: recovered", "survivor: quorum returns",
	"older survivor: back to the newer data", "backup: of an empty ensemble", "clone: from the archive", "clone: accepted",
	"archiver: killed", "archiver: power loss", "archiver: full disk", "archiver: files deleted",
	"archive: restore a zxid", "archive: restore a time", "archive: restore the end",
	"undo: several deletions", "undo: interrupted deletion", "undo: into another path",
	"move-log: killed", "move-log: power cut",
	"copy: of stopped servers", "copy: with recorded addresses", "copy: of a majority",
	"copy: with an address of its own",
	"verdict: healthy", "verdict: unhealthy",
}

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is small, and much of the time would go into collecting it
	os.Exit(m.Run())
}

func envUint(name string, otherwise uint64) uint64 {
	if v, err := strconv.ParseUint(os.Getenv(name), 10, 64); err == nil {
		return v
	}
	return otherwise
}

func mustPass(t *testing.T, o Options) bubble.Result { return seeds.Check(t, Run(t, o)) }

func (o Options) runSeed(t *testing.T, seed uint64) bubble.Result {
	o.Seed = seed
	return Run(t, o)
}

func TestSeeds(t *testing.T) {
	o := Options{Voters: *voters}
	if *actions != "" {
		o.Actions = strings.Split(*actions, ",")
	}
	counts := seeds.Run(t, o.runSeed)
	if *actions == "" && *voters == 0 {
		seeds.CheckCoverage(t, counts, expectedKinds(), coverageSeeds)
	}
}

// expectedKinds lists the events that must occur in coverageSeeds seeds.
func expectedKinds() []string {
	kinds := slices.Clone(variants)
	for _, a := range actionTable {
		kinds = append(kinds, a.name)
	}
	for _, f := range faultTable {
		kinds = append(kinds, "fault: "+f.name)
	}
	for _, s := range bubble.Slownesses {
		kinds = append(kinds, "slowness: "+s.String())
	}
	for _, s := range scopes {
		kinds = append(kinds, "slowness on "+string(s))
	}
	for _, c := range slowCommands[1:] {
		kinds = append(kinds, "during slowness: "+string(c))
	}
	return kinds
}

// only is one action without background faults, on three voters if it allows that.
func only(name string) Options {
	a := actionTable[slices.IndexFunc(actionTable, func(a action) bool { return a.name == name })]
	return Options{Voters: min(max(3, a.minVoters), a.maxVoters), Actions: []string{name}, NoFaults: true}
}

func TestEveryAction(t *testing.T) {
	for _, a := range actionTable {
		t.Run(a.name, func(t *testing.T) { mustPass(t, only(a.name)) })
	}
}

func TestOneToFiveToThreeKeepsSessions(t *testing.T) {
	mustPass(t, Options{Voters: 1, Actions: []string{"grow", "grow", "shrink"}, NoFaults: true})
}
