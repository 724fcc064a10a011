package archive

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/engine/lineage"
)

// rebuild makes the fake an ensemble that was rebuilt at a time from the original's state after a write.
func (r *rig) rebuild(from written, atMs int64, consent bool) {
	source := lineage.Stage{Ensemble: original, End: lineage.Point{Zxid: from.zxid, TimeMs: from.timeMs}, Consent: consent}
	r.id, r.ancestors = lineage.Successor(original, atMs, 0), lineage.Lineage{source}.String()
}

// isRefused checks that neither changes nor a backup are added.
func (r *rig) isRefused(words ...string) {
	r.t.Helper()
	before := r.files("")
	_, backupErr := r.a.backup(r.t.Context())
	for _, err := range []error{r.a.poll(r.t.Context()), backupErr} {
		if !isRefusal(err) || slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(err.Error(), w) }) {
			r.t.Fatalf("%v, want a refusal with %q", err, words)
		}
	}
	if after := r.files(""); !slices.Equal(before, after) {
		r.t.Errorf("the refusal has changed the files from %q to %q", before, after)
	}
}

func TestWhichEnsembleContinuesAnArchive(t *testing.T) {
	for name, c := range map[string]struct {
		become  func(r *rig, first, last written)
		refusal string
	}{
		"rebuilt with all writes":   {func(r *rig, _, last written) { r.rebuild(last, r.nowMs, false) }, ""},
		"rolled back with consent":  {func(r *rig, first, _ written) { r.rebuild(first, r.nowMs, true) }, ""},
		"rolled back":               {func(r *rig, first, _ written) { r.rebuild(first, r.nowMs, false) }, "2 newer transactions"},
		"clone":                     {func(r *rig, first, _ written) { r.rebuild(first, first.timeMs, true) }, "probably a clone"},
		"clone of an idle ensemble": {func(r *rig, _, last written) { r.rebuild(last, last.timeMs, false) }, "probably a clone"},
		"clone of the end, elsewhere": {func(r *rig, _, last written) {
			r.sources = []string{"staging:8080"}
			must(r.t, r.a.Close())
			r.open(r.disk)
			r.rebuild(last, r.nowMs, false)
		}, "other servers (production:8080)"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.nowMs = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC).UnixMilli() // an ID can't hold a time before 2026
			r.backup()
			all := r.archive(3)
			c.become(r, all[0], all[2])
			r.change()
			if c.refusal != "" {
				for _, r.a.o.Accept = range []string{"", ensembleName(original), "yes"} {
					r.isRefused(c.refusal, "--accept-ensemble "+ensembleName(r.id))
				}
				must(t, r.a.Close())
				r.open(r.disk)
				r.isRefused(c.refusal)
				r.restores(nil, all[2])
				r.a.o.Accept = ensembleName(r.id)
			}
			r.poll()
			r.backup()
			r.a.o.Accept = "" // it is the archive's ensemble now
			last := r.archive(1)[0]
			r.restores(all[2].byZxid(), all[2])
			if result := r.restores(nil, last); result.Ensemble != ensembleName(r.id) {
				t.Errorf("the latest state is of ensemble %s", result.Ensemble)
			}
			r.isIntact(2)
		})
	}
}

func TestUnrelatedEnsembleCannotBeAccepted(t *testing.T) {
	r := newRig(t)
	r.backup()
	r.id, r.a.o.Accept = unrelated, ensembleName(unrelated)
	r.isRefused("unrelated ensemble")
}
