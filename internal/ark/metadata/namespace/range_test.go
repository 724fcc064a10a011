package namespace

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestWritten compares the record with a flag for each byte.
func TestWritten(t *testing.T) {
	const files, size = 3, 120
	rng, w := rand.New(rand.NewPCG(1, 2)), newWritten(t)
	var model [firstFile + files][size]bool
	pick := func() (Inode, Range) {
		start := rng.Int64N(size - 10)
		return firstFile + Inode(rng.IntN(files)), Range{Start: start, End: start + 1 + rng.Int64N(10)}
	}
	for step := range 5000 {
		id, r := pick()
		w.Add(id, r)
		for i := r.Start; i < r.End; i++ {
			model[id][i] = true
		}
		if rng.IntN(20) == 0 {
			w.Truncate(id, 0)
			clear(model[id][:])
		}
		if step%50 == 0 {
			saveOrReopen(t, rng, w.t)
			recount(t, w.t)
		}
		id, r = pick()
		var end int64
		for i := r.Start; i < r.End; i++ {
			if model[id][i] {
				end = i + 1
			}
		}
		covered := slices.Contains(slices.Collect(w.File(id).Within(r)), r)
		if w.File(id).WrittenEnd(r) != end || covered == slices.Contains(model[id][r.Start:r.End], false) ||
			w.Has(id) != slices.Contains(model[id][:], true) {
			t.Fatalf("step %d, file %d, %v: the record has %v, want %v", step, id, r,
				slices.Collect(w.File(id).Within(r)), model[id][r.Start:r.End])
		}
	}
}

func TestCutAtTheLargestLength(t *testing.T) {
	w := newWritten(t)
	w.Add(firstFile, Range{End: 5})
	w.Truncate(firstFile, math.MaxInt64)
	if !slices.Equal(slices.Collect(w.File(firstFile).Within(Range{End: math.MaxInt64})), []Range{{End: 5}}) {
		t.Error("the range has changed")
	}
}
