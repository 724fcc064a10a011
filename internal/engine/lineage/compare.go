package lineage

import (
	"fmt"
	"slices"
	"time"

	"gopherwood/internal/platform/timetext"
)

// Relation is what their data is to ours.
type Relation int

// The relations.
const (
	Contained Relation = iota // ours has all of it
	Newer                     // it has a common history with ours, and writes that ours lacks
	Foreign                   // it has none
	Unknown                   // both descend from one original, but where they forked is not recorded
)

// Verdict is the result of Compare.
type Verdict struct {
	Relation Relation
	Theirs   Stage // where their data ends
	// Fork, if theirs is Newer, is the point in their ensemble after which ours lacks its writes.
	Fork Point
	// Consent says that an operator has accepted the loss of this data. That covers no writes that were made afterwards.
	Consent bool
}

// Compare says what theirs holds that ours does not. Empty data is Contained.
func Compare(ours, theirs Lineage) Verdict {
	theirs = withoutUnused(theirs, ours)
	v := Verdict{Theirs: theirs.Last()}
	if len(theirs) == 0 {
		return v
	}
	i, j := commonStage(ours, theirs)
	switch {
	case i < 0 && related(ours.Last().Ensemble, v.Theirs.Ensemble) && (IsRebuilt(ours.Last().Ensemble) || IsRebuilt(v.Theirs.Ensemble)):
		v.Relation = Unknown
	case i < 0:
		v.Relation = Foreign
	case j < len(theirs)-1:
		v.Relation, v.Fork = Newer, theirs[len(theirs)-2].End
	case v.Theirs.End.After(ours[i].End):
		v.Relation, v.Fork = Newer, ours[i].End
	default:
		return v
	}
	for k := max(i, 0); k < len(ours)-1; k++ {
		v.Consent = v.Consent || ours[k].Consent && !Outlives(v.Theirs.End.TimeMs, ours[k+1].Ensemble)
	}
	return v
}

// withoutUnused drops a last stage in which nothing was written, as that of a restored directory that has never served.
func withoutUnused(l, ours Lineage) Lineage {
	if len(l) < 2 || ours.find(l.Last().Ensemble) >= 0 {
		return l
	}
	end, fork := l.Last().End, l.Ancestors().Last().End
	if end.Term, fork.Term = 0, 0; end.After(fork) { // a recovery may raise the term
		return l
	}
	return l.Ancestors()
}

// commonStage returns the places of the newest ensemble that is in both; -1 if there is none.
func commonStage(ours, theirs Lineage) (i, j int) {
	for j, s := range slices.Backward(theirs) {
		if i := ours.find(s.Ensemble); i >= 0 {
			return i, j
		}
	}
	return -1, -1
}

// find returns the place of an ensemble, or -1. If a malformed lineage repeats the ensemble, its newest stage counts.
func (l Lineage) find(ensemble uint64) int {
	for i, s := range slices.Backward(l) {
		if s.Ensemble == ensemble {
			return i
		}
	}
	return -1
}

// Amount describes their data, as the object of "holds". writes is how many are known to follow the fork; 0: none were
// counted.
func (v Verdict) Amount(writes int) string {
	end, what := v.Theirs.End, "newer writes"
	switch {
	case v.Relation == Foreign:
		what = "the unrelated data"
	case v.Relation == Unknown:
		what = "possibly newer data"
	case writes > 0:
		what = count(uint64(writes), "newer write", "newer writes")
	case end.Zxid > v.Fork.Zxid && v.Fork.Zxid != 0:
		what = count(uint64(end.Zxid-v.Fork.Zxid), "newer transaction", "newer transactions")
	case end.Index > v.Fork.Index && v.Fork.Index != 0:
		what = count(end.Index-v.Fork.Index, "newer batch of writes or other log entry",
			"newer batches of writes or other log entries")
	}
	what += fmt.Sprintf(" of ensemble %016x", v.Theirs.Ensemble)
	if v.Fork.TimeMs != 0 && v.Fork.TimeMs < end.TimeMs {
		what += ", after " + timetext.Both(time.UnixMilli(v.Fork.TimeMs))
	}
	if end.TimeMs != 0 {
		what += ", up to " + timetext.Both(time.UnixMilli(end.TimeMs))
	}
	return what
}

func count(n uint64, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}
