package chunkstore

import "math/bits"

// bitmap is a set of block numbers, in one bit each. The zero value is empty.
type bitmap struct {
	words []uint64 // the last one is not 0
	first int      // the words before it are 0
	count int
}

func (b *bitmap) has(n uint64) bool {
	return n/64 < uint64(len(b.words)) && b.words[n/64]>>(n%64)&1 != 0
}

func (b *bitmap) set(n uint64) { b.setWord(int(n/64), 1<<(n%64)) }

// setWord adds the numbers in word i.
func (b *bitmap) setWord(i int, word uint64) {
	if word == 0 {
		return
	}
	if i >= len(b.words) {
		b.words = append(b.words, make([]uint64, i+1-len(b.words))...)
	}
	b.count += bits.OnesCount64(word &^ b.words[i])
	b.words[i] |= word
	b.first = min(b.first, i)
}

func (b *bitmap) clear(n uint64) {
	if !b.has(n) {
		return
	}
	b.words[n/64] &^= 1 << (n % 64)
	b.count--
	for len(b.words) > 0 && b.words[len(b.words)-1] == 0 {
		b.words = b.words[:len(b.words)-1]
	}
}

// max returns the highest number, unless there is none.
func (b *bitmap) max() (uint64, bool) {
	if b.count == 0 {
		return 0, false
	}
	i := len(b.words) - 1
	return uint64(i*64 + bits.Len64(b.words[i]) - 1), true
}

// popMin removes and returns the lowest number, unless there is none.
func (b *bitmap) popMin() (uint64, bool) {
	if b.count == 0 {
		return 0, false
	}
	for b.words[b.first] == 0 {
		b.first++
	}
	n := uint64(b.first*64 + bits.TrailingZeros64(b.words[b.first]))
	b.clear(n)
	return n, true
}

// gaps returns the numbers that b lacks below its highest.
func (b *bitmap) gaps() (gaps bitmap) {
	for i, word := range b.words {
		if i == len(b.words)-1 {
			word |= ^uint64(0) << bits.Len64(word)
		}
		gaps.setWord(i, ^word)
	}
	return gaps
}
