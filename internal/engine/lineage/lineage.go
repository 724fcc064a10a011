// Package lineage says whose data a directory, a backup or an archive holds, what that descends from, and where it ends.
// Everything that continues, replaces, expires or leaves behind such data asks Compare first.
//
//	original ──────────●────────▶ theirs    writes after the fork: Newer
//	                    ╲ restore or recovery
//	                     ●──────▶ ours
//
// docs/format/lineage.md specifies the text form.
package lineage

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Lineage is the ensembles through which some data has come, oldest first. The last stage is its own ensemble and end.
// The ancestors of ensembles that were rebuilt by versions up to 0.3.0 are missing.
type Lineage []Stage

// Stage is an ensemble's history up to a point.
type Stage struct {
	Ensemble uint64
	End      Point
	// Consent says that the operator who rebuilt the next ensemble from this point accepted the loss of what followed it.
	Consent bool
}

// Point is a position in an ensemble's history. A field that is not known is 0.
type Point struct {
	Term, Index uint64 // in the Raft log
	Zxid        int64
	TimeMs      int64 // no write up to this point is later
}

// After compares by the most exact measure that both have. Logs are ordered as in a Raft election.
func (p Point) After(o Point) bool {
	switch {
	case p.Zxid != 0 && o.Zxid != 0:
		return p.Zxid > o.Zxid
	case p.Index != 0 && o.Index != 0:
		return cmp.Or(cmp.Compare(p.Term, o.Term), cmp.Compare(p.Index, o.Index)) > 0
	}
	return p.TimeMs > o.TimeMs
}

// Of is the lineage of an ensemble's data. Ancestors in an unknown format count as missing.
func Of(ancestors string, ensemble uint64, end Point) Lineage {
	return Parse(ancestors).Then(Stage{Ensemble: ensemble, End: end})
}

// Then appends a stage to a copy of l, without the oldest if there are too many.
func (l Lineage) Then(s Stage) Lineage {
	return append(slices.Clone(l[max(0, len(l)+1-maxStages):]), s)
}

// Last is the zero Stage for an empty lineage.
func (l Lineage) Last() Stage {
	if len(l) == 0 {
		return Stage{}
	}
	return l[len(l)-1]
}

// Ancestors are all stages but the last.
func (l Lineage) Ancestors() Lineage { return l[:max(0, len(l)-1)] }

const consentMark = ":c"

// String is the form that Parse reads.
func (l Lineage) String() string {
	texts := make([]string, len(l))
	for i, s := range l {
		texts[i] = fmt.Sprintf("%016x:%x:%x:%x:%x", s.Ensemble, s.End.Term, s.End.Index, uint64(s.End.Zxid), uint64(s.End.TimeMs))
		if s.Consent {
			texts[i] += consentMark
		}
	}
	return strings.Join(texts, ",")
}

// Parse returns nil for a text that is empty or malformed.
func Parse(text string) (l Lineage) {
	if len(text) > MaxTextBytes {
		return nil
	}
	for stage := range strings.SplitSeq(text, ",") {
		var n [5]uint64
		fields := strings.Split(stage, ":")
		consent := len(fields) == len(n)+1 && strings.HasSuffix(stage, consentMark)
		if len(fields) != len(n) && !consent || len(l) == maxStages {
			return nil
		}
		for i := range n {
			var err error
			if n[i], err = strconv.ParseUint(fields[i], 16, 64); err != nil {
				return nil
			}
		}
		l = append(l, Stage{n[0], Point{n[1], n[2], int64(n[3]), int64(n[4])}, consent})
	}
	return l
}
