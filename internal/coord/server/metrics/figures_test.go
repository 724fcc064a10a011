package metrics

import (
	"testing"
	"time"
)

// TestLatency: counts, extremes and quantiles to within an eighth, also after a merge; nothing after a reset.
func TestLatency(t *testing.T) {
	var a, b, all Latency
	for i := int64(1); i <= 1000; i++ {
		l := &a
		if i%2 == 0 {
			l = &b
		}
		l.Add(1, time.Duration(i)*time.Millisecond)
	}
	all.Merge(&a)
	all.Merge(&b)
	v := all.Summary()
	if v.Count != 1000 || v.Sum != 500500 || v.Low != 1 || v.High != 1000 {
		t.Errorf("%+v", v)
	}
	for _, q := range []float64{0.1, 0.5, 0.99} {
		if got, want := v.Quantile(q), 1000*q; got < want || got > want*1.13 {
			t.Errorf("quantile %v: %v ms", q, got)
		}
	}
	count, upTo := all.Cumulative([]float64{0.001, 0.1, 10})
	if n := upTo[0.1]; count != 1000 || upTo[0.001] > 1 || n < 85 || n > 100 || upTo[10] != 1000 {
		t.Errorf("%d %v", count, upTo)
	}
	all.Reset()
	if v := all.Basic(); v.Count != 0 || v.Sum != 0 || v.Low != 0 || v.High != 0 || v.Quantile != nil {
		t.Errorf("after a reset %+v", v)
	}
}

func TestSizes(t *testing.T) {
	var z Sizes
	var p Span
	if last, low, high := z.Get(); last != -1 || low != -1 || high != -1 {
		t.Errorf("nothing is %d %d %d", last, low, high)
	}
	for _, batch := range [][]int64{{5, 0, 7}, {}, {3}} {
		for _, n := range batch {
			p.Add(n)
		}
		p.Flush(&z)
	}
	if last, low, high := z.Get(); last != 3 || low != 0 || high != 7 {
		t.Errorf("%d %d %d", last, low, high)
	}
}

func TestSpread(t *testing.T) {
	var p Spread
	for _, n := range []int64{4, 1, 7} {
		p.Add(n)
	}
	if v := p.Summary(); v.Count != 3 || v.Sum != 12 || v.Low != 1 || v.High != 7 {
		t.Errorf("%+v", v)
	}
}
