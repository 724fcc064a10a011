package adminserver

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/coord/server/metrics"
)

func TestSampleEach(t *testing.T) {
	v := metrics.Summary{Count: 3, Sum: 12, Low: 1, High: 7, Basic: true}
	var got []string
	for _, m := range []sample{{name: "n", value: 3}, {name: "k", value: metrics.Keyed{"b": 2, "a": 1}}, {name: "s", value: v}} {
		m.each(func(name string, value any) { got = append(got, fmt.Sprintf("%s=%v", name, value)) })
	}
	if want := "n=3 a_k=1 b_k=2 avg_s=4.0 min_s=1 max_s=7 cnt_s=3 sum_s=12"; strings.Join(got, " ") != want {
		t.Errorf("got %v", got)
	}
	v.Basic = false
	v.Quantile = func(q float64) float64 { return q * 1000 }
	got = nil
	(&sample{name: "s", value: v}).each(func(name string, value any) { got = append(got, fmt.Sprintf("%s=%v", name, value)) })
	if !slices.Contains(got, "p999_s=999") || !slices.Contains(got, "p50_s=500") {
		t.Errorf("got %v", got)
	}
}
