package datadir

import (
	"errors"
	"testing"

	"gopherwood/internal/platform/vfs/vfstest"
)

func TestEveryRefusalIsExplained(t *testing.T) {
	d, evidence := inMemory(vfstest.NewMem(1)), errors.New("the evidence")
	for _, v := range verdicts() {
		stops := v.Action == Refuse || v.Action == Distrust
		if stops && d.explain(v.Reason, &findings{log: evidence, PeerEvidence: evidence}) == nil {
			t.Errorf("%s has no error", v.Reason)
		}
	}
}

func TestFenceFilesOfEveryVersion(t *testing.T) {
	for content, want := range map[string]Reason{
		"": "",
		"its ensemble was replaced by a restore or a recovery\n":                "",
		"it has bootstrapped an ensemble of its own, but server 2 knows it\n":   SecondBootstrap,
		"it was rebuilt without data that other servers hold: server 2 holds\n": OlderSource,
		marker{OlderSource, "in other words"}.String():                          OlderSource,
		marker{Forked, OlderSourceText}.String():                                Forked,
	} {
		if got := parseMarker(content); got.reason != want || got.text == "" {
			t.Errorf("%q is read as %+v, want the reason %q", content, got, want)
		}
	}
}
