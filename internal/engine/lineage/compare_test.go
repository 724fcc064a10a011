package lineage

import "testing"

func TestCompare(t *testing.T) {
	const original, unrelated, rebuiltMs = 0x1234_5678_9abc_def1, 0x7654_3210_0000_0001, stampEpochMs + 64_000
	ours, sibling := Successor(original, rebuiltMs, 2), Successor(original, rebuiltMs, 4)
	at := func(index uint64) Point { return Point{Term: 2, Index: index, TimeMs: rebuiltMs - 1} }
	alone := func(ensemble uint64, end Point) Lineage { return Of("", ensemble, end) }
	fork := alone(original, at(10))
	rebuilt := fork.Then(Stage{Ensemble: ours, End: at(50)})
	consented := Lineage{{original, at(10), true}, rebuilt[1]}
	for name, c := range map[string]struct {
		ours, theirs Lineage
		want         Verdict
	}{
		"empty":                   {rebuilt, nil, Verdict{}},
		"the same":                {rebuilt, rebuilt, Verdict{}},
		"before the fork":         {rebuilt, alone(original, at(9)), Verdict{}},
		"at the fork":             {rebuilt, fork, Verdict{}},
		"after the fork":          {rebuilt, alone(original, at(11)), Verdict{Relation: Newer, Fork: at(10)}},
		"shorter in a later term": {rebuilt, alone(original, Point{Term: 3, Index: 9}), Verdict{Relation: Newer, Fork: at(10)}},
		"longer in an older term": {rebuilt, alone(original, Point{Term: 1, Index: 11}), Verdict{}},
		"later by time alone":     {rebuilt, alone(original, Point{TimeMs: rebuiltMs}), Verdict{Relation: Newer, Fork: at(10)}},
		"the zxid decides":        {alone(original, Point{Index: 1, Zxid: 9}), alone(original, Point{Index: 2, Zxid: 8}), Verdict{}},
		"a descendant":            {fork, rebuilt, Verdict{Relation: Newer, Fork: at(10)}},
		"a sibling with writes":   {rebuilt, fork.Then(Stage{Ensemble: sibling, End: at(11)}), Verdict{Relation: Newer, Fork: at(10)}},
		"an unused sibling":       {rebuilt, fork.Then(Stage{Ensemble: sibling, End: Point{Term: 3, Index: 10}}), Verdict{}},
		"unrelated":               {rebuilt, alone(unrelated, at(1)), Verdict{Relation: Foreign}},
		"two originals":           {fork, alone(original+2, at(1)), Verdict{Relation: Foreign}},
		"no recorded ancestors":   {alone(ours, at(50)), fork, Verdict{Relation: Unknown}},
		"consent":                 {consented, alone(original, at(11)), Verdict{Relation: Newer, Fork: at(10), Consent: true}},
		"written after consent": {consented, alone(original, Point{Term: 2, Index: 11, TimeMs: rebuiltMs + clockSlackMs + 1}),
			Verdict{Relation: Newer, Fork: at(10)}},
	} {
		got := Compare(c.ours, c.theirs)
		if got.Theirs = (Stage{}); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
