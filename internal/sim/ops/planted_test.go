//go:build planted

package ops

import (
	"flag"
	"testing"

	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/sim/planted"
)

var blind = flag.Bool("ops.blind", false, "look for planted bugs with random actions")

// plantedSeeds bounds the search for one bug.
const plantedSeeds = 1000

// symptoms say which action shows each bug, and how. Any other failure does not count as finding it.
var symptoms = map[string]struct{ action, failure string }{
	"backup-without-quorum":  {"backup-without-quorum", "incomplete backup"},
	"recover-committed-only": {"recover", "acknowledged writes are lost"},
	"restore-keeps-sessions": {"restore", "has survived a restore"},
	"restore-reuses-zxids":   {"restore", "zxids went back|the watch of client"},
	"old-members-not-fenced": {"recover", "split brain|its ensemble was replaced"},
	"leader-digest-wins":     {"corrupt-state", "nothing is wrong with it.*digest"},
	"edited-lists-ignored":   {"grow", "until the members are"},
	"unedited-lists-count":   {"add-or-remove", "which nobody asked for"},
	"doctor-ignores-lists":   {"grow-manually", "the doctor says healthy"},
	"old-directory-trusted":  {"old-copy-in-majority", "lacks acknowledged writes"},
	"change-reported-early":  {"grow-and-stop", "until clients can write"},
	"retention-ignored":      {"restore-snapshot", `retains \d snapshots`},
	"sequence-wraps":         {"exhaust-sequence", "the sequence has wrapped"},
	"handshake-unanswered":   {"connect-without-quorum", "a handshake without quorum"},
	"undo-trusts-path":       {"undo", "neither in place nor named as lost"},
	"newer-peer-ignored":     {"restore-beside-survivor", "rebuilt beside one with newer writes|nothing is wrong with it.*was replaced"},
	"set-aside-ignored":      {"recover-older-survivor", "left behind silently"},
	"archive-trusts-family":  {"archive-clone", "has changed production's archive"},
	"copy-admitted":          {"staging-copy", "a copy has affected|nothing is wrong with it"},
	"moved-log-not-synced":   {"move-log", "an interrupted move"},
	"backup-replaces-any":    {"backup-wrong-ensemble", "the nightly backup was replaced"},
}

func TestPlanted(t *testing.T) {
	for _, bug := range planted.Names("ops") {
		t.Run(bug, func(t *testing.T) {
			symptom, ok := symptoms[bug]
			if !ok {
				t.Fatal("the bug is missing from symptoms")
			}
			o := only(symptom.action)
			if *blind {
				o = Options{}
			}
			planted.During(t, bug)
			bubble.FindFailure(t, symptom.failure, plantedSeeds, o.runSeed)
		})
	}
}
