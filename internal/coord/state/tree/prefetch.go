package tree

// Prefetch is for a caller that is about to look up some dozens of paths. In a large tree each lookup misses the CPU's
// cache three times, and waits for each miss. This reads the same memory for all of them, so that their misses overlap.
// The result means nothing; it keeps the compiler from removing those reads.
func Prefetch(t *Tree, paths []string) (sum uint64) {
	keys := make([]uint32, 0, 64) // tags, and then the records that have them
	for _, path := range paths {
		keys = append(keys, t.hash.tag(path))
	}
	for _, tag := range keys {
		slots := t.index.segment(tag).slots
		sum += slots[int(tag)&(len(slots)-1)]
	}
	for i, tag := range keys {
		slots := t.index.segment(tag).slots
		at := int(tag) & (len(slots) - 1)
		for slots[at] != 0 && uint32(slots[at]>>32) != tag {
			at = (at + 1) & (len(slots) - 1)
		}
		keys[i] = max(uint32(slots[at]), root)
	}
	for _, id := range keys {
		sum += uint64(t.nodes.at(id).nameLen)
	}
	for _, id := range keys {
		if name := t.name(t.nodes.at(id)); len(name) > 0 {
			sum += uint64(name[0])
		}
	}
	return sum
}
