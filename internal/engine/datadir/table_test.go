package datadir

import "testing"

// combinations yields every value of Facts.
func combinations(yield func(Facts) bool) {
	for i := 0; ; i++ {
		rest := i
		f := Facts{
			digit(&rest, lists), digit(&rest, markers), digit(&rest, identities), digit(&rest, owners),
			digit(&rest, logs), digit(&rest, databases), digit(&rest, peers), digit(&rest, faults),
			digit(&rest, uint8(2)) == 1, digit(&rest, uint8(2)) == 1, digit(&rest, uint8(2)) == 1,
		}
		if rest > 0 || !yield(f) {
			return
		}
	}
}

func digit[T ~uint8](number *int, base T) T {
	d := T(*number % int(base))
	*number /= int(base)
	return d
}

// belongsHere reports whether the directory fits the configuration, and needs no operator.
func belongsHere(f Facts) bool {
	fits := f.Identity == 0 || f.Identity == IdentityNew || f.Identity == IdentityFirst ||
		(f.Identity == IdentityMember && f.List != ListAlone) ||
		(f.Identity == IdentityStandalone && f.List != ListVoters)
	return fits && f.Fault == 0 && f.Owner == 0 && f.Log != LogDiskMissing && f.Log != LogElsewhere &&
		f.Marker != MarkerFenced && f.Marker != MarkerIncomplete
}

func isIntact(f Facts) bool { return f.Marker == 0 && f.Log == 0 && f.Database <= DatabaseHasState }

func isOutvoted(f Facts) bool {
	return f.Identity == IdentityFirst && (f.Peers == PeersRival || f.Peers == PeersNewer)
}

// promises say what must hold, without the table's order.
var promises = []struct {
	name  string
	holds func(Facts, Action) bool
}{
	{"exactly the sound directories serve", func(f Facts, a Action) bool {
		waits := f.Identity == IdentityNew || (f.Identity == IdentityFirst && (f.Imported || f.Peers == PeersUnchecked))
		return (a == Serve) == (belongsHere(f) && isIntact(f) && !waits && !isOutvoted(f))
	}},
	{"a directory that does not belong here is left alone", func(f Facts, a Action) bool {
		return belongsHere(f) || f.Fault != 0 || a == Refuse
	}},
	{"only an empty directory gets a first log", func(f Facts, a Action) bool {
		return (a != Bootstrap && a != Join) || f.Identity == IdentityNew
	}},
	{"a bootstrap needs all voters, or a lone server without data", func(f Facts, a Action) bool {
		if f.List == ListAlone || f.List == ListJoinable {
			return a != Bootstrap || (!f.SetAside && f.Database == 0)
		}
		return a != Bootstrap || f.Peers == PeersBootstrap
	}},
	{"a join needs a leader", func(f Facts, a Action) bool { return a != Join || f.Peers == PeersHaveLeader }},
	{"intact data is never replaced", func(f Facts, a Action) bool { return a != Rejoin || !isIntact(f) }},
	{"the only copy is never replaced", func(f Facts, a Action) bool {
		return a != Rejoin || (f.List != ListAlone && (f.Identity != IdentityFirst || f.Marker == MarkerStale))
	}},
	{"a readable log is given up only to a working ensemble", func(f Facts, a Action) bool {
		return a != Rejoin || f.Log != 0 || f.Peers == PeersHaveLeader
	}},
	{"a log with writes that the others lack is kept", func(f Facts, a Action) bool {
		return a == Fence || (f.Fault != FaultReplaced && f.Fault != FaultKnownElsewhere && f.Fault != FaultForked)
	}},
	{"the limit stops exactly the rejoins that move a log aside", func(f Facts, a Action) bool {
		if !f.Repeated {
			return true
		}
		f.Repeated = false
		v := Decide(f)
		if v.Action == Rejoin && v.Reason != MissingLog {
			return a == Refuse
		}
		return a == v.Action
	}},
	{"a fence needs evidence", func(f Facts, a Action) bool { return a != Fence || f.Fault != 0 || isOutvoted(f) }},
	{"exactly the logs that went wrong are distrusted", func(f Facts, a Action) bool {
		return (a == Distrust) == (f.Fault == FaultRolledBack || f.Fault == FaultWrongSnapshot)
	}},
}

func TestEveryCombination(t *testing.T) {
	reached := map[Reason]bool{}
	for f := range combinations {
		v := Decide(f)
		reached[v.Reason] = true
		for _, p := range promises {
			if !p.holds(f, v.Action) {
				t.Fatalf("%s, but the verdict on %+v is %+v", p.name, f, v)
			}
		}
		if f.Fault != 0 && v != Decide(Facts{Fault: f.Fault}) {
			t.Fatalf("the verdict on %+v depends on more than the fault: %+v", f, v)
		}
	}
	for _, v := range verdicts() {
		if !reached[v.Reason] {
			t.Errorf("the row %q never decides, or shares its reason with another", v.Reason)
		}
		delete(reached, v.Reason)
	}
}

// verdicts returns all that Decide may return, in the order of the table.
func verdicts() (all []Verdict) {
	for _, row := range table {
		all = append(all, Verdict{row.action, row.reason})
	}
	return append(all, Verdict{Serve, Sound})
}
