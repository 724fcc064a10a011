package lineage

import (
	"math"
	"testing"
)

func TestReplaces(t *testing.T) {
	const original, unrelated, now = 0xabcdef0123456789, 0x1234567812345679, stampEpochMs + 1e9
	first := Successor(original, now, math.MaxUint64)
	sibling := Successor(original, now+1000, 0)
	twin := Successor(original, now+1000, 2)                                  // made in the same moment
	ids := []uint64{original, first, sibling, twin, Successor(sibling, 0, 0)} // the last by a wrong clock
	for i, a := range ids {
		for j, b := range ids {
			if Replaces(a, b) != (i > j) || Replaces(a, unrelated) {
				t.Errorf("%x replaces %x: %v", a, b, Replaces(a, b))
			}
		}
	}
}
