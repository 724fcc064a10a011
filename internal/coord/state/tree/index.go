package tree

import (
	"encoding/binary"
	"math/bits"
)

// segLen is the number of slots of a fresh index segment, a power of two; segFull is how many of them may be in use. A lookup
// that finds nothing walks 15 slots of 8 bytes on average at that load.
const (
	segLen  = 1024
	segFull = segLen * 13 / 16

	segSparse = segLen / 4 // two halves with fewer entries each are merged
)

// index finds a record by the hash of its path: extendible hashing over segments with linear probing.
//
//	tag = upper 32 bits of the hash
//	      ┌ depth bits ┬───────────┬ 10 bits ┐
//	tag:  │ directory  │           │ slot    │      slot: tag<<32 | record id; 0 is free
//	      └────────────┴───────────┴─────────┘
//
// A full segment is split in two, so that the index grows by 8 KiB at a time: no pause and no second copy of all, which one
// large table has when it doubles. A slot holds all that is needed to move it.
type index struct {
	dir   []*segment // 1<<depth; neighbours may be the same segment
	depth uint
}

// segment holds the slots whose tags agree in their upper depth bits.
type segment struct {
	slots []uint64 // a power of two
	used  int
	depth uint
}

func newIndex() index {
	return index{dir: []*segment{{slots: make([]uint64, segLen)}}}
}

func (x *index) segment(tag uint32) *segment { return x.dir[tag>>(32-x.depth)] }

// insert adds an entry that is not there.
func (x *index) insert(tag, id uint32) {
	s := x.segment(tag)
	for s.isFull() {
		x.makeRoom(s, tag)
		s = x.segment(tag)
	}
	s.put(tag, uint64(tag)<<32|uint64(id))
}

func (s *segment) put(tag uint32, e uint64) {
	mask := uint32(len(s.slots) - 1)
	i := tag & mask
	for s.slots[i] != 0 {
		i = (i + 1) & mask
	}
	s.slots[i] = e
	s.used++
}

// remove takes out an entry that is there. Later entries of its run move up, so that no run has a hole.
func (x *index) remove(tag, id uint32) {
	s := x.segment(tag)
	mask := uint32(len(s.slots) - 1)
	i, e := tag&mask, uint64(tag)<<32|uint64(id)
	for s.slots[i] != e {
		if s.slots[i] == 0 {
			panic("tree: index has no entry for a record that exists")
		}
		i = (i + 1) & mask
	}
	for j := i; ; {
		j = (j + 1) & mask
		if s.slots[j] == 0 {
			break
		}
		home := uint32(s.slots[j]>>32) & mask
		if (j-home)&mask >= (j-i)&mask {
			s.slots[i] = s.slots[j]
			i = j
		}
	}
	s.slots[i] = 0
	s.used--
	for s.used < segSparse && x.merge(s, tag) {
	}
}

// merge undoes the split that made s, the segment of tag, if the other half is sparse too.
func (x *index) merge(s *segment, tag uint32) bool {
	if s.depth == 0 {
		return false
	}
	n := 1 << (x.depth - s.depth)
	first := (int(tag>>(32-x.depth)) &^ (n - 1)) ^ n
	other := x.dir[first]
	if other.depth != s.depth || other.used >= segSparse {
		return false
	}
	for _, e := range other.slots {
		if e != 0 {
			s.put(uint32(e>>32), e)
		}
	}
	for i := range n {
		x.dir[first+i] = s
	}
	s.depth--
	return true
}

// makeRoom splits s, the segment of tag; at the greatest depth it doubles it.
func (x *index) makeRoom(s *segment, tag uint32) {
	if s.depth == maxIndexDepth {
		old := s.slots
		s.slots, s.used = make([]uint64, 2*len(old)), 0
		for _, e := range old {
			if e != 0 {
				s.put(uint32(e>>32), e)
			}
		}
		return
	}
	if s.depth == x.depth {
		dir := make([]*segment, 2*len(x.dir))
		for i, s := range x.dir {
			dir[2*i], dir[2*i+1] = s, s
		}
		x.dir = dir
		x.depth++
	}
	d := s.depth + 1
	low := &segment{slots: make([]uint64, segLen), depth: d}
	high := &segment{slots: make([]uint64, segLen), depth: d}
	for _, e := range s.slots {
		if e == 0 {
			continue
		}
		if t := uint32(e >> 32); t>>(32-d)&1 == 0 {
			low.put(t, e)
		} else {
			high.put(t, e)
		}
	}
	// the entries of the directory that pointed to s
	n := 1 << (x.depth - s.depth)
	first := int(tag>>(32-x.depth)) &^ (n - 1)
	for i := range n / 2 {
		x.dir[first+i], x.dir[first+n/2+i] = low, high
	}
}

// insertUnique adds the entry e, unless isTwin says of a record with the same tag that it has the same path.
func (x *index) insertUnique(e uint64, isTwin func(a, b uint32) bool) bool {
	tag, id := uint32(e>>32), uint32(e)
	s := x.segment(tag)
	mask := uint32(len(s.slots) - 1)
	i := tag & mask
	for ; s.slots[i] != 0; i = (i + 1) & mask {
		if o := s.slots[i]; uint32(o>>32) == tag && isTwin(uint32(o), id) {
			return false
		}
	}
	if s.isFull() {
		x.insert(tag, id)
		return true
	}
	s.slots[i] = e
	s.used++
	return true
}

func (s *segment) isFull() bool { return s.used >= len(s.slots)*13/16 }

// hasher hashes paths for the index. Its keys come from Options.Seed, so that a client cannot choose paths that collide. (The
// digest has another hash: it must be the same everywhere.)
type hasher struct{ k0, k1, k2, k3 uint64 }

func newHasher(seed uint64) hasher {
	next := func() uint64 { // splitmix64
		seed += 0x9e3779b97f4a7c15
		z := seed
		z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
		z = (z ^ z>>27) * 0x94d049bb133111eb
		return z ^ z>>31
	}
	return hasher{next() | 1, next() | 1, next() | 1, next() | 1}
}

// fold multiplies to 128 bits and folds the halves.
func fold(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}

// tag is what the index keeps of the hash of p.
func (h *hasher) tag(p string) uint32 {
	s := h.k0 ^ uint64(len(p))*h.k1
	for len(p) > 16 {
		s = fold(load64(p)^h.k1, load64(p[8:])^s)
		p = p[16:]
	}
	var a, b uint64
	switch n := len(p); {
	case n >= 8:
		a, b = load64(p), load64(p[n-8:])
	case n >= 4:
		a, b = uint64(load32(p)), uint64(load32(p[n-4:]))
	case n > 0:
		a = uint64(p[0])<<16 | uint64(p[n/2])<<8 | uint64(p[n-1])
	}
	s = fold(a^h.k2, b^s)
	return uint32(fold(s^h.k3, h.k1) >> 32)
}

// The conversions copy nothing.
func load64(s string) uint64 { return binary.LittleEndian.Uint64([]byte(s)) }
func load32(s string) uint32 { return binary.LittleEndian.Uint32([]byte(s)) }
