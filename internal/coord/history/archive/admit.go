package archive

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/platform/timetext"
	"gopherwood/internal/platform/vfs"
)

// admit parses an ensemble's ID, and refuses an ensemble that must not continue the archive: a restore would give its data in
// place of the archived one's, which would then expire.
func (a *Archiver) admit(p Point, h head) (uint64, error) {
	id, err := strconv.ParseUint(p.Ensemble, 16, 64)
	if err != nil {
		return 0, fmt.Errorf("a server has named the invalid ensemble %q", p.Ensemble)
	}
	if h.ensemble == 0 || id == h.ensemble && p.Zxid >= h.through {
		return id, nil
	}
	archived := lineage.Lineage{{Ensemble: h.ensemble, End: lineage.Point{Zxid: h.through, TimeMs: h.untilMs}}}
	v := lineage.Compare(lineage.Of(p.Ancestors, id, lineage.Point{Zxid: p.Zxid, TimeMs: p.TimeMs}), archived)
	accepted, _ := strconv.ParseUint(a.o.Accept, 16, 64) // what is no ID accepts nothing
	var why string
	switch {
	case v.Relation == lineage.Foreign:
		return 0, refusedf("%s is the archive of ensemble %s, but the servers belong to the unrelated ensemble %s; correct --admin, or use another directory",
			a.o.Dir, ensembleName(h.ensemble), p.Ensemble)
	case id == accepted:
		return id, nil
	case id != h.ensemble && lineage.Replaces(id, h.ensemble) && lineage.Outlives(h.untilMs, id):
		why = fmt.Sprintf("ensemble %s was still running at %s, after theirs had been made from it, so theirs is probably a clone",
			ensembleName(h.ensemble), timetext.UTC(time.UnixMilli(h.untilMs)))
	case v.Relation == lineage.Newer && !v.Consent:
		why = fmt.Sprintf("it holds %s, which they lack", v.Amount(0))
	case v.Relation == lineage.Unknown && (p.Ancestors != "" || !lineage.Replaces(id, h.ensemble)):
		why = fmt.Sprintf("they do not descend from its ensemble, %s", ensembleName(h.ensemble))
	case id != h.ensemble && a.hasMoved():
		why = fmt.Sprintf("ensemble %s was archived from other servers (%s), so theirs may be a clone", ensembleName(h.ensemble), strings.Join(a.sources, ", "))
	default:
		return id, nil
	}
	return 0, refusedf("the servers of ensemble %[1]s must not continue the archive in %[2]s: %[3]s. Correct --admin, or use another directory; "+
		"if they do replace the archived ensemble, add --accept-ensemble %[1]s", ensembleName(id), a.o.Dir, why)
}

// overlaps names the chains that a clone may have begun: versions up to 0.3.0 did not refuse one.
func (c *catalog) overlaps() (notes []string) {
	var before position
	for _, ch := range c.chains {
		end := ch.end()
		if before.ensemble != 0 && end.ensemble != 0 && end.ensemble != before.ensemble &&
			(!lineage.Replaces(end.ensemble, before.ensemble) || lineage.Outlives(before.untilMs, end.ensemble)) {
			notes = append(notes, fmt.Sprintf("ensemble %s ran beside ensemble %s, whose history ends at zxid %#x; one of them may be a clone",
				ensembleName(end.ensemble), ensembleName(before.ensemble), before.through))
		}
		before = end
	}
	return notes
}

// A clone that was made from the archive's end looks like a successor, except that it is somewhere else. So the archive notes
// where its servers were.

// readSources returns none if no archiver has noted any.
func (s *store) readSources() []string {
	text, _ := vfs.ReadFile(s.fs, s.path(sourcesFile), maxSourcesBytes) // what can't be read is not compared
	return strings.Fields(string(text))
}

// hasMoved reports whether none of the servers is where the archived ones were.
func (a *Archiver) hasMoved() bool {
	return len(a.sources) > 0 && len(a.o.Sources) > 0 && !slices.ContainsFunc(a.o.Sources, func(s string) bool { return slices.Contains(a.sources, s) })
}

// noteSources is for servers that were admitted.
func (a *Archiver) noteSources() error {
	if len(a.o.Sources) == 0 || slices.Equal(a.sources, a.o.Sources) {
		return nil
	}
	err := vfs.WriteFile(a.o.FS, a.store.path(sourcesFile), []byte(strings.Join(a.o.Sources, "\n")+"\n"))
	if err == nil {
		a.sources = a.o.Sources
	}
	return err
}
