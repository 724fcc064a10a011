package leader

import (
	"math/rand/v2"
	"testing"
	"time"
)

// TestLeases: whatever the delays, the committed extension covers every lease that may still be valid.
func TestLeases(t *testing.T) {
	rng, now := rand.New(rand.NewPCG(1, 1)), time.Unix(0, 0)
	var s leases
	ends := make(map[int64]time.Time) // by extension: when its holder has certainly stopped
	run := func(delay int64, steps int) {
		for range steps {
			now = now.Add(maintainEvery)
			if next := s.plan(now, delay); next != s.agreed {
				s.agreed, s.granted = next, next
			}
			ends[s.granted] = now.Add(time.Duration(Times.Evict+2*s.granted) * time.Millisecond)
			for extra, end := range ends {
				if extra > s.agreed && end.After(now) {
					t.Fatalf("%d ms are agreed while a lease with %d runs", s.agreed, extra)
				}
			}
		}
		if lease := Times.Evict/2 + s.granted; lease < min(leaseTrips*delay, MaxLease.Milliseconds()) || lease > MaxLease.Milliseconds() {
			t.Fatalf("a lease of %d ms for a delay of %d", lease, delay)
		}
	}
	for range 500 {
		run(rng.Int64N(1<<rng.IntN(13)), 1+rng.IntN(400))
	}
	if run(1, 700); s.agreed != 0 {
		t.Errorf("%d ms are left after the congestion", s.agreed)
	}
}
