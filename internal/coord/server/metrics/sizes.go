package metrics

import (
	"sync/atomic"
	"time"
)

// Sizes is the last, the smallest and the largest of some sizes in bytes. One goroutine at a time adds, or several
// whose "last" does not matter; any reads.
type Sizes struct {
	last, low, high atomic.Int64 // plus one; 0: none
}

// Get is -1 for what there is none of, as ZooKeeper's BufferStats has it.
func (z *Sizes) Get() (last, low, high int64) {
	return z.last.Load() - 1, z.low.Load() - 1, z.high.Load() - 1
}

// Reset forgets everything.
func (z *Sizes) Reset() {
	z.last.Store(0)
	z.low.Store(0)
	z.high.Store(0)
}

// Span gathers sizes on one goroutine, to be handed to Sizes once in a while.
type Span struct{ seen, sum, last, low, high int64 }

// Add takes in a size.
func (p *Span) Add(n int64) {
	if p.seen++; p.seen == 1 || n < p.low {
		p.low = n
	}
	p.sum, p.last, p.high = p.sum+n, n, max(p.high, n)
}

// Flush hands the sizes to z and begins anew.
func (p *Span) Flush(z *Sizes) {
	if p.seen == 0 {
		return
	}
	z.last.Store(p.last + 1)
	if old := z.low.Load(); old == 0 || p.low+1 < old {
		z.low.Store(p.low + 1)
	}
	if old := z.high.Load(); p.high+1 > old {
		z.high.Store(p.high + 1)
	}
	*p = Span{}
}

// Spread is how some numbers are spread: extremes, sum and quantiles. Any goroutine adds, any reads.
type Spread struct {
	values Latency // a number is as many µs
}

// Add takes in a number.
func (p *Spread) Add(n int64) { p.values.Add(1, time.Duration(n)*time.Microsecond) }

// addSpan takes in the numbers that a Span has gathered.
func (p *Spread) addSpan(s Span) {
	const one = int64(time.Microsecond)
	p.values.addSpan(s.seen, s.sum*one, s.low*one, s.high*one)
}

// Summary is what is shown of it, with its median alone.
func (p *Spread) Summary() Summary { return p.values.summary(time.Microsecond).basic() }
