//go:build planted

package arkfs

import (
	"testing"

	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/sim/planted"
)

// plantedSeeds bounds the search for one bug.
const plantedSeeds = 200

// symptoms say which action shows each bug, and how. Any other failure does not count as finding it.
var symptoms = map[string]struct{ action, failure string }{
	"stale-disk-trusted":      {"stale-disk", "wrong read|data loss"},
	"epoch-not-advanced":      {"restore", "wrong read|data loss|has not survived its quarantine"},
	"missing-chunk-is-hole":   {"current-replicas-lost", "wrong read.* has (00)+ at"},
	"corrupt-replica-counted": {"corrupt", "a bad replica is counted"},
	"retired-early":           {"drain-server+none", "a planned move lowers redundancy: chain"},
	"removed-unfenced":        {"drain-server+none", "removed without fencing"},
	"empty-joiner-serves":     {"drain-server+none", "lowers redundancy on the disks"},
	"tombstone-counts":        {"replace-servers+earlier-backup", "wrong read|data loss|lowers redundancy on the disks"},
	"no-fencing":              {"share+lost-holder", "a late write has landed"},
	"trim-skipped":            {"share+truncate", "wrong read.* truncation"},
	"late-trim-cuts":          {"share+interrupted-truncate", "wrong contents|read a shared file|Check names files"},
	"pin-ignored":             {"share+removed", "read the removed file|wrong read of a removed file"},
	"length-not-recovered":    {"share+lost-holder", "are not recovered"},
	"gaps-measured":           {"buffer+gap", "covers a lost byte|written data are missing"},
	"gaps-reported":           {"buffer+timeout", "covers a lost byte|written data are missing"},
	"turns-ignored":           {"buffer+append", "no record begins|written data are missing"},
	"links-not-charged":       {"team", "differs from a recount"},
	"evicted-unfenced":        {"team", "a late write has landed"},
	"ancestor-lease-kept":     {"share+names", "not linearizable"},
	"plain-lease-kept":        {"share+names", "not linearizable"},
	"own-move-not-recalled":   {"share+names", "not linearizable"},
	"own-removal-cached":      {"share+names", "not linearizable"},
	"timeout-not-settled":     {"share+names", "not linearizable"},
	"lease-revoked-early":     {"share+names", "not linearizable"},
	"one-lease-revoked":       {"share+names", "a dead holder has delayed"},
	"exclusion-stops-writes":  {"pairs+dead server+most clients without a route", "a safeguard refuses writes"},
	"one-exclusion":           {"pairs+closed port+closed port", "writes wait needlessly"},
	"stall-looks-healthy":     {"pairs+one client without a route+slow disk", "the health is false"},
	"write-skips-unshare":     {"versions", "wrong version"},
	"shared-data-purged":      {"versions", "read the version"},
	"shared-data-leaked":      {"versions", "no chunk is left"},
}

func TestPlanted(t *testing.T) {
	for _, bug := range planted.Names("arkfs") {
		t.Run(bug, func(t *testing.T) {
			symptom, ok := symptoms[bug]
			if !ok {
				t.Fatal("the bug is missing from symptoms")
			}
			o := Options{Actions: []string{symptom.action}, NoFaults: true}
			planted.During(t, bug)
			bubble.FindFailure(t, symptom.failure, plantedSeeds, o.runSeed)
		})
	}
}
