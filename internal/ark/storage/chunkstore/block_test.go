package chunkstore

import (
	"math/rand/v2"
	"slices"
	"testing"

	"gopherwood/internal/platform/vfs/vfstest"
)

// TestBlocks: a block in use is never allocated, and a freed one is reused before the file grows, also after a restart.
func TestBlocks(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 1))
		fs := vfstest.NewMem(seed)
		b, err := openBlocks(fs, "/b", nil)
		if err != nil {
			t.Fatal(err)
		}
		var used []place
		most := [classes]int{}
		for step := range 3000 {
			if r.IntN(5) < 2 && len(used) > 0 {
				i := r.IntN(len(used))
				b.release(used[i])
				used = slices.Delete(used, i, i+1)
				continue
			}
			n := 1 + r.Int64N(1<<(1+r.IntN(24)))
			p := b.allocate(n)
			size := int64(smallestBlock) << p.class()
			if n > size || p.class() > 0 && n <= size/2 || slices.Contains(used, p) {
				t.Fatalf("seed %d, step %d: %d bytes get block %d of class %d; it is in use: %v", seed, step, n, p.number(), p.class(), slices.Contains(used, p))
			}
			used = append(used, p)
			same := 0
			for _, o := range used {
				if o.class() == p.class() {
					same++
				}
			}
			if most[p.class()] = max(most[p.class()], same); int(p.number()) >= most[p.class()] {
				t.Fatalf("seed %d, step %d: block %d is new, and there were never more than %d in use", seed, step, p.number(), most[p.class()])
			}
			if r.IntN(500) == 0 {
				if b, err = openBlocks(fs, "/b", nil); err != nil {
					t.Fatal(err)
				}
				var claimed usedBlocks
				for _, p := range used {
					claimed.set(p, true)
				}
				b.claim(&claimed, [classes]int64{})
			}
		}
	}
}
