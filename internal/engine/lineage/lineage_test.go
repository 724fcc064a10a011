package lineage

import (
	"math"
	"slices"
	"strings"
	"testing"
)

func TestLongestLineageFitsItsText(t *testing.T) {
	var l Lineage
	for i := range uint64(maxStages + 2) {
		l = l.Then(Stage{i, Point{math.MaxUint64, math.MaxUint64 - 1, -1, -2}, true})
	}
	if len(l) != maxStages || l[0].Ensemble != 2 {
		t.Errorf("the oldest stages were not forgotten: %v", l)
	}
	if got := Parse(l.String()); !slices.Equal(got, l) {
		t.Errorf("%v was parsed as %v", l, got)
	}
}

func TestMalformedTextIsMissing(t *testing.T) {
	const stage = "1:2:3:4:5"
	for _, text := range []string{"", "1:2:3:4", stage + ":x", stage + ":c:c", stage + ",", "1:2:3:4:g", strings.Repeat(stage+",", maxStages) + stage} {
		if l := Parse(text); l != nil {
			t.Errorf("%q was parsed as %v", text, l)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("1:2:3:4:c,00000000000000ff:0:0:a:b:c")
	f.Fuzz(func(t *testing.T, text string) {
		l := Parse(text)
		if again := Parse(l.String()); !slices.Equal(again, l) {
			t.Errorf("%v became %v", l, again)
		}
		if v := Compare(l, l); v.Relation != Contained {
			t.Errorf("%v does not contain itself: %+v", l, v)
		}
	})
}
