package sum

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSums(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	data := make([]byte, 5*PartBytes)
	for i := range data {
		data[i] = byte(r.Uint32())
	}
	for range 300 {
		offset, n := r.Int64N(3*PartBytes), r.IntN(len(data))
		if r.IntN(4) == 0 {
			n, offset = n/PartBytes*PartBytes, 0
		}
		pages := Pages(offset, data[:n])
		if got, want := All(offset, n, pages), Of(data[:n]); got != want {
			t.Fatalf("%d bytes at %d: %x, want %x", n, offset, got, want)
		}
		var want []uint32
		for at := 0; at < n; {
			k := min(n-at, int(PartBytes-(offset+int64(at))%PartBytes))
			want = append(want, Of(data[at:at+k]))
			at += k
		}
		if got := Parts(offset, n, pages); !slices.Equal(got, want) {
			t.Fatalf("parts of %d bytes at %d: %x, want %x", n, offset, got, want)
		}
	}
}

func BenchmarkPages(b *testing.B) {
	data := make([]byte, 1<<20)
	b.SetBytes(int64(len(data)))
	for b.Loop() {
		_ = Parts(0, len(data), Pages(0, data))
	}
}
