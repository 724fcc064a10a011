package buffer

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"gopherwood/internal/platform/vfs"
)

func needArena(t *testing.T) {
	b := huge.get(1)
	if b == nil {
		t.Skip("no transparent huge pages on this kernel of ", runtime.GOOS)
	}
	Put(b)
}

func TestBorrowedBuffersDoNotOverlap(t *testing.T) {
	needArena(t)
	random, held := rand.New(rand.NewPCG(1, 2)), map[byte][]byte{}
	giveBack := func(mark byte) {
		for at := 0; at < len(held[mark]); at += vfs.BlockSize {
			if held[mark][at] != mark {
				t.Fatalf("buffer %d was overwritten at %d", mark, at)
			}
		}
		Put(held[mark][:len(held[mark])/2])
	}
	for range 2000 {
		mark, n := byte(random.IntN(200)), 1+random.IntN(1<<20) // together more than the arena has
		giveBack(mark)
		b := Borrow(n)
		if len(b) != n {
			t.Fatalf("got %d bytes for %d", len(b), n)
		}
		for at := 0; at < n; at += vfs.BlockSize {
			b[at] = mark
		}
		held[mark] = b
	}
	for mark := range held {
		giveBack(mark)
	}
	if slot := slices.Index(huge.used[:], true); slot >= 0 {
		t.Errorf("slot %d is still in use", slot)
	}
}

func TestFullArenaFallsBackToTheHeap(t *testing.T) {
	needArena(t)
	all := huge.get(arenaBytes)
	defer Put(all)
	if b := Borrow(slotBytes); len(all) != arenaBytes || len(b) != slotBytes || huge.put(b) {
		t.Errorf("got %d bytes of the arena, and then %d that should be from the heap", len(all), len(b))
	}
}
