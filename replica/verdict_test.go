package replica

import (
	"errors"
	"testing"

	"gopherwood/internal/engine/admission"
	"gopherwood/internal/platform/vfs"
)

func TestEveryRefusalIsExplained(t *testing.T) {
	d, evidence := inMemory(vfs.NewMem(1)), errors.New("the evidence")
	for _, v := range admission.Verdicts() {
		stops := v.Action == admission.Refuse || v.Action == admission.Distrust
		if stops && d.explain(v.Reason, &findings{log: evidence, witness: evidence}) == nil {
			t.Errorf("%s has no error", v.Reason)
		}
	}
}

func TestFenceFilesOfEveryVersion(t *testing.T) {
	for content, want := range map[string]admission.Reason{
		"": "",
		"its ensemble was replaced by a restore or a recovery\n":                "",
		"it has bootstrapped an ensemble of its own, but server 2 knows it\n":   admission.SecondBootstrap,
		"it was rebuilt without data that other servers hold: server 2 holds\n": admission.OlderSource,
		marker{admission.OlderSource, "in other words"}.String():                admission.OlderSource,
		marker{admission.Forked, olderSource}.String():                          admission.Forked,
	} {
		if got := parseMarker(content); got.reason != want || got.text == "" {
			t.Errorf("%q is read as %+v, want the reason %q", content, got, want)
		}
	}
}
