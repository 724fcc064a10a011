package metrics

import (
	"maps"
	"slices"
)

// Summary is how a figure's values are spread. Its count is 0 if there was none.
type Summary struct {
	Count          int64
	Sum, Low, High float64
	Quantile       func(q float64) float64 // nil: there was no value
	Basic          bool                    // of its quantiles the median alone is shown (ZooKeeper's DetailLevel.BASIC)
}

// Mean is the mean value, 0 if there was none. It is never beyond the extremes, also when values are being added.
func (s *Summary) Mean() float64 {
	if s.Count == 0 {
		return 0
	}
	return min(max(s.Sum/float64(s.Count), s.Low), s.High)
}

func (s Summary) basic() Summary {
	s.Basic = true
	return s
}

// Keyed is a figure's value for each of several keys.
type Keyed = ByKey[int64]

// ByKey is a figure for each of several keys.
type ByKey[V any] map[string]V

// Each yields the keys in order.
func (k ByKey[V]) Each(yield func(key string, value V)) {
	for _, key := range slices.Sorted(maps.Keys(k)) {
		yield(key, k[key])
	}
}
