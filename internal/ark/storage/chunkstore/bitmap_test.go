package chunkstore

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestBitmap compares a bitmap with a map.
func TestBitmap(t *testing.T) {
	for _, limit := range []uint64{3, 64, 65, 300} {
		r, b, want := rand.New(rand.NewPCG(limit, 1)), bitmap{}, map[uint64]bool{}
		for step := range 2000 {
			switch n := r.Uint64N(limit); r.IntN(3 + step/250%2*4) { // it empties and fills in turn
			case 0:
				b.clear(n)
				delete(want, n)
			case 1:
				got, ok := b.popMin()
				if ok != (len(want) > 0) || ok && got != slices.Min(slices.Collect(maps.Keys(want))) {
					t.Fatalf("the lowest of %v is %d, %v", want, got, ok)
				}
				delete(want, got)
			default:
				b.set(n)
				want[n] = true
			}
			last, ok := b.max()
			if b.count != len(want) || ok != (len(want) > 0) || ok && last != slices.Max(slices.Collect(maps.Keys(want))) {
				t.Fatalf("%v has %d numbers, up to %d, %v", want, b.count, last, ok)
			}
			gaps := b.gaps()
			for n := range limit + 64 {
				if b.has(n) != want[n] || gaps.has(n) != (n < last && !want[n]) {
					t.Fatalf("%v has %d: %v; as a gap: %v", want, n, b.has(n), gaps.has(n))
				}
			}
		}
	}
}
