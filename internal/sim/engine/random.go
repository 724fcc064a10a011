package engine

import (
	"math"
	"math/rand/v2"
)

// Random is one of the simulation's sources of chance. Every server, every link, every fault and every step of the clients has its own, so
// that when one of them is left out (Shrink) the others draw what they drew before.
type Random struct{ *rand.Rand }

// The sources, as the first half of a stream's number; the second half says which one of that kind.
const (
	streamParams = iota
	streamPlan
	streamClients
	streamStep
	streamDisk
	streamTime
	streamNet
	streamLink
	streamFault
	streamJitter
	StreamService
	StreamTask
	StreamLine
	StreamSwarm
	StreamPieces
	StreamClock
	streamApply
	streamApplier
	streamDatabase
	StreamHistory
	StreamVolume
	StreamKeeper
	StreamSlowness
	streamPriority
	streamPairs
	streamLeases
	StreamLimits
)

func newRandom(seed, kind, n uint64) Random {
	return Random{rand.New(rand.NewPCG(seed, mix(kind, n)))}
}

// Chance is true with probability p.
func (r Random) Chance(p float64) bool { return p > 0 && r.Float64() < p }

// Between is uniform in [low, high].
func (r Random) Between(low, high int64) int64 {
	if high <= low {
		return low
	}
	return low + r.Int64N(high-low+1)
}

// About is exponentially distributed with that mean, cut at ten times the mean.
func (r Random) About(mean int64) int64 {
	if mean <= 0 {
		return 0
	}
	return int64(math.Min(r.ExpFloat64(), 10) * float64(mean))
}

// Pick is one of the indices of weights, each as likely as its weight says.
func (r Random) Pick(weights []int) int {
	sum := 0
	for _, w := range weights {
		sum += w
	}
	n := r.IntN(max(sum, 1))
	for i, w := range weights {
		if n -= w; n < 0 {
			return i
		}
	}
	return 0
}
