//go:build planted

package ops

import (
	"flag"
	"testing"

	"gopherwood/internal/planted"
	"gopherwood/internal/sim/bubble"
)

var blind = flag.Bool("ops.blind", false, "look for planted bugs with random actions")

// plantedSeeds bounds the search for one bug.
const plantedSeeds = 1000

// symptoms say which action shows each bug, and how. Any other failure does not count as finding it.
var symptoms = map[planted.Bug]struct{ action, failure string }{
	planted.BackupWithoutQuorum:  {"backup-without-quorum", "incomplete backup"},
	planted.RecoverCommittedOnly: {"recover", "acknowledged writes are lost"},
	planted.RestoreKeepsSessions: {"restore", "has survived a restore"},
	planted.RestoreReusesZxids:   {"restore", "zxids went back|the watch of client"},
	planted.OldMembersNotFenced:  {"recover", "split brain|its ensemble was replaced"},
	planted.LeaderDigestWins:     {"corrupt-state", "nothing is wrong with it.*digest"},
	planted.EditedListsIgnored:   {"grow", "until the members are"},
	planted.UneditedListsCount:   {"add-or-remove", "which nobody asked for"},
	planted.DoctorIgnoresLists:   {"grow-manually", "the doctor says healthy"},
	planted.OldDirectoryTrusted:  {"old-copy-in-majority", "lacks acknowledged writes"},
	planted.ChangeReportedEarly:  {"grow-and-stop", "until clients can write"},
	planted.RetentionIgnored:     {"restore-snapshot", `retains \d snapshots`},
	planted.SequenceWraps:        {"exhaust-sequence", "the sequence has wrapped"},
	planted.HandshakeUnanswered:  {"connect-without-quorum", "a handshake without quorum"},
	planted.UndoTrustsPath:       {"undo", "neither in place nor named as lost"},
	planted.NewerPeerIgnored:     {"restore-beside-survivor", "rebuilt beside one with newer writes|nothing is wrong with it.*was replaced"},
	planted.SetAsideIgnored:      {"recover-older-survivor", "left behind silently"},
	planted.ArchiveTrustsFamily:  {"archive-clone", "has changed production's archive"},
	planted.CopyAdmitted:         {"staging-copy", "a copy has affected|nothing is wrong with it"},
	planted.MovedLogNotSynced:    {"move-log", "an interrupted move"},
	planted.BackupReplacesAny:    {"backup-wrong-ensemble", "the nightly backup was replaced"},
}

func TestPlanted(t *testing.T) {
	for _, bug := range planted.Recovery() {
		t.Run(string(bug), func(t *testing.T) {
			symptom, ok := symptoms[bug]
			if !ok {
				t.Fatal("the bug is missing from symptoms")
			}
			o := only(symptom.action)
			if *blind {
				o = Options{}
			}
			planted.Plant(string(bug))
			defer planted.Plant("")
			bubble.FindFailure(t, symptom.failure, plantedSeeds, o.runSeed)
		})
	}
}
