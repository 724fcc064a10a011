package metrics

import (
	"fmt"
	"math"
	"testing"
)

// TestNamespaces: requests count for the first element of their path, in whatever order they come, and those of too many
// namespaces together.
func TestNamespaces(t *testing.T) {
	var all Namespaces
	var span, other NamespaceSpan
	for _, path := range []string{"/a", "/a/b", "/", "", "/b/c", "/a", "/ab"} {
		span.Add(&all, path, 10)
		other.Add(&all, path, 10)
	}
	span.Flush()
	other.Flush()
	got := all.Summaries()
	for name, want := range map[string]Summary{"a": {Count: 6, Sum: 76, Low: 12, High: 14}, "b": {Count: 2, Sum: 28, Low: 14, High: 14}, "ab": {Count: 2, Sum: 26, Low: 13, High: 13}} {
		if s := got[name]; s.Count != want.Count || s.Sum != want.Sum || s.Low != want.Low || s.High != want.High || s.Quantile(0.5) > s.High {
			t.Errorf("%s: %+v", name, s)
		}
	}
	if len(got) != 3 {
		t.Errorf("%d namespaces", len(got))
	}
	for i := range 2 * MaxNamespaces {
		span.Add(&all, fmt.Sprintf("/n%d", i), 0)
	}
	span.Flush()
	got = all.Summaries()
	if len(got) != MaxNamespaces+1 || got[OtherNamespaces].Count != MaxNamespaces+3 {
		t.Errorf("%d namespaces, %d requests of others", len(got), got[OtherNamespaces].Count)
	}
	name := "another"
	if n := testing.AllocsPerRun(10, func() { all.find(name) }); n > 0 {
		t.Errorf("%v allocations for a namespace beyond the limit", n)
	}
}

// TestMean: it lies between the extremes, also when they are of another moment than the sum.
func TestMean(t *testing.T) {
	for _, tc := range []struct {
		s    Summary
		want float64
	}{{Summary{}, 0}, {Summary{Count: 2, Sum: 5, Low: 1, High: 4}, 2.5}, {Summary{Count: 1, Sum: 5, High: 4}, 4}, {Summary{Count: 3, Sum: 3, Low: 2, High: 4}, 2}} {
		if got := tc.s.Mean(); math.Abs(got-tc.want) > 1e-9 {
			t.Errorf("%+v: %v", tc.s, got)
		}
	}
}

func BenchmarkNamespaceSpan(b *testing.B) {
	var all Namespaces
	var span NamespaceSpan
	for b.Loop() {
		span.Add(&all, "/bench/k000000001", 100)
	}
	span.Flush()
}
