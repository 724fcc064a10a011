//go:build planted

package arkfs

import (
	"slices"
	"testing"

	"gopherwood/internal/planted"
	"gopherwood/internal/sim/bubble"
)

// plantedSeeds bounds the search for one bug.
const plantedSeeds = 200

// symptoms say which action shows each bug, and how. Any other failure does not count as finding it.
var symptoms = map[planted.Bug]struct{ action, failure string }{
	planted.StaleDiskTrusted:      {"stale-disk", "wrong read|data loss"},
	planted.EpochNotAdvanced:      {"restore", "wrong read|data loss|has not survived its quarantine"},
	planted.MissingChunkIsHole:    {"current-replicas-lost", "wrong read.* has (00)+ at"},
	planted.CorruptReplicaCounted: {"corrupt", "a bad replica is counted"},
	planted.RetiredEarly:          {"drain-server+none", "a planned move lowers redundancy: chain"},
	planted.RemovedUnfenced:       {"drain-server+none", "removed without fencing"},
	planted.EmptyJoinerServes:     {"drain-server+none", "lowers redundancy on the disks"},
	planted.TombstoneCounts:       {"replace-servers+earlier-backup", "wrong read|data loss|lowers redundancy on the disks"},
	planted.NoFencing:             {"share+lost-holder", "a late write has landed"},
	planted.TrimSkipped:           {"share+truncate", "wrong read.* truncation"},
	planted.LateTrimCuts:          {"share+interrupted-truncate", "wrong contents|read a shared file|Check names files"},
	planted.PinIgnored:            {"share+removed", "read the removed file|wrong read of a removed file"},
	planted.LengthNotRecovered:    {"share+lost-holder", "are not recovered"},
	planted.GapsMeasured:          {"buffer+gap", "covers a lost byte|written data are missing"},
	planted.GapsReported:          {"buffer+timeout", "covers a lost byte|written data are missing"},
	planted.TurnsIgnored:          {"buffer+append", "no record begins|written data are missing"},
	planted.QueryNotRecalled:      {"share+names", "not linearizable"},
	planted.AncestorNotRecalled:   {"share+names", "not linearizable"},
	planted.LinksNotCharged:       {"team", "differs from a recount"},
	planted.EvictedUnfenced:       {"team", "a late write has landed"},
	planted.EarlyRevocation:       {"share+names", "not linearizable"},
}

func TestPlanted(t *testing.T) {
	for _, bug := range slices.Concat(planted.ArkIntegrity(), planted.ArkElastic(), planted.ArkSharing(), planted.ArkDelegations(), planted.ArkTeams()) {
		t.Run(string(bug), func(t *testing.T) {
			symptom, ok := symptoms[bug]
			if !ok {
				t.Fatal("the bug is missing from symptoms")
			}
			o := Options{Actions: []string{symptom.action}, NoFaults: true}
			if !planted.Plant(string(bug)) {
				t.Fatal("planted.Plant does not know the bug")
			}
			defer planted.Plant("")
			bubble.FindFailure(t, symptom.failure, plantedSeeds, o.runSeed)
		})
	}
}
