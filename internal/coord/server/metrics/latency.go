package metrics

import (
	"maps"
	"math/bits"
	"slices"
	"sync/atomic"
	"time"
)

// Latency is a histogram of durations, each bucket an eighth of a power of two wide, in microseconds.
type Latency struct {
	count atomic.Int64
	sumNs atomic.Int64
	maxNs atomic.Int64
	minNs atomic.Int64 // plus one; 0 while there is none
	bucks [latencyBuckets]atomic.Int64
}

const (
	subBits        = 3
	latencyBuckets = 32 << subBits // up to 2^32 µs
)

// Add counts n requests that took d each.
func (l *Latency) Add(n int64, d time.Duration) {
	if n == 0 {
		return
	}
	ns := max(0, int64(d))
	l.addSpan(n, n*ns, ns, ns)
}

// addSpan counts n durations that are sumNs together and lie between two others. Its quantiles take each for their
// mean.
func (l *Latency) addSpan(n, sumNs, lowNs, highNs int64) {
	l.count.Add(n)
	l.sumNs.Add(sumNs)
	l.bucks[bucketOf(sumNs/n/1000)].Add(n)
	for old := l.maxNs.Load(); highNs > old && !l.maxNs.CompareAndSwap(old, highNs); old = l.maxNs.Load() {
	}
	for old := l.minNs.Load(); (old == 0 || lowNs+1 < old) && !l.minNs.CompareAndSwap(old, lowNs+1); old = l.minNs.Load() {
	}
}

// Merge adds what o has counted. Nobody else uses l.
func (l *Latency) Merge(o *Latency) {
	l.count.Add(o.count.Load())
	l.sumNs.Add(o.sumNs.Load())
	l.maxNs.Store(max(l.maxNs.Load(), o.maxNs.Load()))
	if low := o.minNs.Load(); low > 0 && (l.minNs.Load() == 0 || low < l.minNs.Load()) {
		l.minNs.Store(low)
	}
	for i := range l.bucks {
		l.bucks[i].Add(o.bucks[i].Load())
	}
}

// Reset forgets everything.
func (l *Latency) Reset() {
	l.count.Store(0)
	l.sumNs.Store(0)
	l.maxNs.Store(0)
	l.minNs.Store(0)
	for i := range l.bucks {
		l.bucks[i].Store(0)
	}
}

// Count is how many were counted.
func (l *Latency) Count() int64 { return l.count.Load() }

// Sum is all durations together.
func (l *Latency) Sum() time.Duration { return time.Duration(l.sumNs.Load()) }

// Min is the shortest duration; 0 if there was none.
func (l *Latency) Min() time.Duration { return time.Duration(max(0, l.minNs.Load()-1)) }

// Max is the longest duration; 0 if there was none.
func (l *Latency) Max() time.Duration { return time.Duration(l.maxNs.Load()) }

// bucketOf is the bucket of a duration in µs: exact below 8, then with three bits behind the leading one.
func bucketOf(us int64) int {
	if us < 1<<subBits {
		return int(us)
	}
	exp := bits.Len64(uint64(us)) - 1
	return min((exp-subBits+1)<<subBits+int(us>>(exp-subBits))&(1<<subBits-1), latencyBuckets-1)
}

// bucketTop is the upper end of a bucket, in µs.
func bucketTop(i int) int64 {
	if i < 1<<subBits {
		return int64(i)
	}
	exp := i>>subBits + subBits - 1
	return (int64(1<<subBits+i&(1<<subBits-1))+1)<<(exp-subBits) - 1
}

// QuantileMs is the duration that a share q of the requests did not exceed, to within an eighth.
func (l *Latency) QuantileMs(q float64) float64 {
	var total int64
	var counts [latencyBuckets]int64
	for i := range counts {
		counts[i] = l.bucks[i].Load()
		total += counts[i]
	}
	rank := int64(q * float64(total))
	longest := float64(l.maxNs.Load()) / 1e6
	for i, n := range counts {
		if rank -= n; rank < 0 {
			return min(float64(bucketTop(i))/1e3, longest)
		}
	}
	return longest
}

// Cumulative is the histogram with other bounds, upper ends in seconds in ascending order: for each how many durations
// were no longer. Its own buckets are finer; one counts where its upper end does. count is of all.
func (l *Latency) Cumulative(bounds []float64) (count uint64, upTo map[float64]uint64) {
	upTo = make(map[float64]uint64, len(bounds))
	next := 0
	for i := range l.bucks {
		for next < len(bounds) && float64(bucketTop(i))/1e6 > bounds[next] {
			upTo[bounds[next]] = count
			next++
		}
		count += uint64(l.bucks[i].Load())
	}
	return count, upTo
}

// Summary is the latency in ms, with quantiles.
func (l *Latency) Summary() Summary { return l.summary(time.Millisecond) }

// Basic is the latency in ms, with its median alone.
func (l *Latency) Basic() Summary { return l.Summary().basic() }

func (l *Latency) summary(unit time.Duration) Summary {
	in := func(d time.Duration) float64 { return float64(d) / float64(unit) }
	v := Summary{Count: l.Count(), Sum: in(l.Sum()), Low: in(l.Min()), High: in(l.Max())}
	if v.Count > 0 {
		v.Quantile = func(q float64) float64 { return in(time.Millisecond) * l.QuantileMs(q) }
	}
	return v
}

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
