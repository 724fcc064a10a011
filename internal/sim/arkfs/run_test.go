package arkfs

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/sim/bubble"
)

var (
	seeds     = bubble.SeedFlags("arkfs", defaultSeeds, 1)
	actions   = flag.String("arkfs.actions", "", "comma-separated actions; empty: drawn from the seed")
	elastic   = flag.Bool("arkfs.elastic", false, "begin every seed with an operation that moves replicas")
	sharing   = flag.Bool("arkfs.sharing", false, "run the workloads on shared files in every seed: truncation, open files, locks")
	buffering = flag.Bool("arkfs.buffering", false, "run the buffered writers in every seed: full disks, killed clients, outages")
)

// coverageSeeds is how many seeds are enough for every action, fault and check to occur.
const coverageSeeds = 500

// variants are the branches within actions.
var variants = []string{
	"fault: failed disk", "fault: hung disk", "fault: bit flip",
	"fault: stale image of a running disk", "fault: stale image of a stopped disk",
	"fault: restored metadata again", "fault: rolled-back metadata again", "remedy: promotion",
	"check: scrub", "check: lost file", "check: corrupt chain", "check: collected file", "check: quarantined file",
	"check: overwritten file", "client: ReadFiles", "client: ReadRanges", "client: File.ReadRanges",
}

// databaseVariants are what happens to the embedded databases.
func databaseVariants() []string {
	kinds := []string{
		"timing: power cut in a flush or compaction", "fault: power cut with a slow metadata disk",
		"remedy: restart for a corrupt database", "check: rejoined metadata server",
	}
	for _, database := range []string{namespaceKind, chunkTableKind} {
		for _, event := range []string{"checkpoint", "sync", "compacted", "read", "set aside"} {
			kinds = append(kinds, database+": "+event)
		}
		for _, d := range damageTable {
			kinds = append(kinds, "fault: "+database+": "+d.name)
		}
	}
	return kinds
}

// elasticVariants are the branches within operations.
var elasticVariants = []string{
	"move: heal", "move: replicate", "move: drain", "move: balance", "move: adopted", "timing: during a move", "timing: after the moves",
	"fault: lost server returns early", "fault: lost server returns late", "fault: bit flip", "remedy: promotion",
	"remedy: restart without a removed disk", "remedy: removed server stopped",
	"check: retired replica", "check: audit of the disks", "check: drained disk", "check: new chain table", "check: mass outage",
}

// sharingVariants are the branches within the workloads on shared files.
var sharingVariants = []string{
	"fault: frozen client", "fault: killed client", "timing: when sessions expire", "client: lock is taken",
	"client: truncation down", "client: truncation up", "check: truncation under a writer", "check: interrupted truncation",
	"check: removed while open", "check: increment under a lock", "check: recovered length", "check: fenced write",
	"check: exclusive create", "check: shared file", "client: cached file", "check: stale writer after a truncation",
	"check: inline data", "client: released reader", "check: linearizable names",
	"client: name under a plain lease", "client: name under an ancestor's lease", "client: timed-out change of a name",
	"check: closed file of a dead holder",
}

// teamVariants are the branches within shareWithTeam.
var teamVariants = []string{"client: over quota", "check: recounted usage", "check: conflict of a restore", "check: evicted client"}

// bufferingVariants are the branches within the mishaps of buffered writers.
var bufferingVariants = []string{
	"writer: sequential", "writer: sparse", "writer: random", "fault: full disk", "fault: cut-off client", "fault: stopped cluster",
	"fault: frozen cluster", "client: no space", "client: resumes at once", "client: resumes later", "check: lost bytes",
	"check: extended file", "check: records after a lost append", "check: lock after an outage", "check: new file avoids a full disk",
}

func mustPass(t *testing.T, o Options) bubble.Result { return seeds.Check(t, Run(t, o)) }

func (o Options) runSeed(t *testing.T, seed uint64) bubble.Result {
	o.Seed = seed
	return Run(t, o)
}

func TestSeeds(t *testing.T) {
	o := Options{Elastic: *elastic, Sharing: *sharing, Buffering: *buffering}
	if *actions != "" {
		o.Actions = strings.Split(*actions, ",")
	}
	counts := seeds.Run(t, o.runSeed)
	if *actions == "" {
		seeds.CheckCoverage(t, counts, expectedKinds(), coverageSeeds)
	}
}

// expectedKinds lists the events that must occur in coverageSeeds seeds.
func expectedKinds() []string {
	var kinds []string
	if *elastic {
		kinds = slices.Clone(elasticVariants)
		for _, o := range operationTable {
			kinds = append(kinds, "action: "+o.name)
		}
		for _, i := range interruptionTable {
			kinds = append(kinds, "interruption: "+i.name)
		}
	} else if *sharing {
		kinds = slices.Clone(sharingVariants)
	} else if *buffering {
		kinds = slices.Clone(bufferingVariants)
	} else {
		kinds = slices.Concat(variants, databaseVariants(), sharingVariants, bufferingVariants, teamVariants)
		for _, f := range halfFaultTable {
			kinds = append(kinds, "fault: "+f.name)
		}
		for _, a := range actionTable {
			kinds = append(kinds, "action: "+a.name)
		}
	}
	for _, f := range faultTable {
		kinds = append(kinds, "fault: "+f.name)
	}
	return kinds
}

// TestOperations runs a few of the operations that move replicas; -arkfs.elastic draws from all.
func TestOperations(t *testing.T) {
	testenv.Long(t)
	for i, action := range []string{"replace-servers+earlier-backup", "add-server+crash", "heal+none"} {
		t.Run(action, func(t *testing.T) {
			if i > 0 {
				skipUnderRace(t)
			}
			mustPass(t, Options{Seed: 1, Actions: []string{action}})
		})
	}
}

// TestSharing runs all workloads on shared files once; -arkfs.sharing runs more seeds.
func TestSharing(t *testing.T) {
	testenv.Long(t)
	skipUnderRace(t)
	mustPass(t, Options{Seed: 1, Sharing: true})
}

// TestNames runs without server faults, so that it also bounds the delay which a dead holder of leases causes.
func TestNames(t *testing.T) {
	skipUnderRace(t)
	mustPass(t, Options{Seed: 1, Actions: []string{"share+names"}, NoFaults: true})
}

// TestTeam runs the workloads of the trash, quotas and eviction; -arkfs.actions team runs more seeds.
func TestTeam(t *testing.T) {
	skipUnderRace(t)
	mustPass(t, Options{Seed: 1, Actions: []string{teamAction}})
}

// TestTogether combines quotas, the trash, a full disk and restores; -arkfs.actions together runs more seeds.
func TestTogether(t *testing.T) {
	testenv.Long(t)
	skipUnderRace(t)
	for _, seed := range []uint64{1, 81650157} { // with the second, healing fills a disk that gains space later
		mustPass(t, Options{Seed: seed, Actions: []string{togetherAction}})
	}
}

// TestVersions makes snapshots and clones of files that change; -arkfs.actions versions runs more seeds.
func TestVersions(t *testing.T) {
	skipUnderRace(t)
	for seed := range uint64(3) {
		mustPass(t, Options{Seed: seed + 1, Actions: []string{versionsAction}})
	}
}

// TestBuffering runs each mishap of buffered writers once; -arkfs.buffering runs more seeds.
func TestBuffering(t *testing.T) {
	testenv.Long(t)
	skipUnderRace(t)
	for _, m := range mishapTable {
		t.Run(m.name, func(t *testing.T) {
			mustPass(t, Options{Seed: 1, Actions: []string{bufferAction + "+" + m.name}, NoFaults: true})
		})
	}
}

// TestHalfBroken breaks parts of servers; -arkfs.actions half-broken runs more seeds.
func TestHalfBroken(t *testing.T) {
	skipUnderRace(t)
	mustPass(t, Options{Seed: 1, Actions: []string{"half-broken", "half-broken"}})
}

// TestPairs overlaps two faults; -arkfs.actions pairs draws from all.
func TestPairs(t *testing.T) {
	testenv.Long(t)
	skipUnderRace(t)
	for _, pair := range []string{"dead server+most clients without a route", "broken link+broken link"} {
		t.Run(pair, func(t *testing.T) { mustPass(t, Options{Seed: 2, Actions: []string{pairsAction + "+" + pair}}) })
	}
}

// TestDamagedDatabases damages each kind of database once.
func TestDamagedDatabases(t *testing.T) {
	skipUnderRace(t)
	mustPass(t, Options{Seed: 1, Actions: []string{"damaged-namespace", "damaged-table"}})
}

// TestStaleImageOfRemovedDisk: the disk keeps its number, and must not fail for being behind its watermark.
func TestStaleImageOfRemovedDisk(t *testing.T) {
	skipUnderRace(t)
	mustPass(t, Options{Seed: 10, Actions: []string{"drain-server+earlier-disk"}})
}
