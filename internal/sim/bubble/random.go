package bubble

import (
	"math/rand/v2"
	"time"
)

// Pick draws an element.
func Pick[T any](rng *rand.Rand, from []T) T { return from[rng.IntN(len(from))] }

// UpTo draws a positive duration.
func UpTo(rng *rand.Rand, limit time.Duration) time.Duration {
	return 1 + time.Duration(rng.Int64N(int64(limit)))
}
