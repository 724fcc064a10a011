package tree

// A builder fills groups of up to 2^groupDepth segments at a time, which fit a processor's cache, and has at most
// 2^maxGroupBits groups. It distributes maxPending entries at a time: one by one, between the loading of znodes, each
// would miss the cache.
const (
	groupDepth   = 6
	maxGroupBits = 10
	maxPending   = 32 << 10
)

// indexBuilder makes an index of entries that come in any order. Inserting them as they come would miss the cache every
// time, so it sorts them into groups of neighboring segments first. The blocks in which it keeps them become segments
// once they are emptied: building takes hardly more memory than the index.
type indexBuilder struct {
	depth   uint // of the index
	bits    uint // upper bits of a tag that select its group
	pending []uint64
	groups  []group
	spare   [][]uint64 // emptied blocks
}

// group is entries in blocks of segLen.
type group struct {
	open []uint64
	full [][]uint64
}

// newIndexBuilder prepares for n entries. It allocates little until they come.
func newIndexBuilder(n uint64) indexBuilder {
	var b indexBuilder
	for n>>b.depth > segFull*7/8 && b.depth < maxIndexDepth {
		b.depth++
	}
	b.bits = min(max(b.depth, groupDepth)-groupDepth, maxGroupBits)
	b.groups = make([]group, 1<<b.bits)
	return b
}

func (b *indexBuilder) add(tag, id uint32) {
	if b.pending = append(b.pending, uint64(tag)<<32|uint64(id)); len(b.pending) == maxPending {
		b.distribute()
	}
}

// distribute moves the pending entries to their groups.
func (b *indexBuilder) distribute() {
	for _, e := range b.pending {
		g := &b.groups[e>>(64-b.bits)]
		if len(g.open) == cap(g.open) {
			g.full, g.open = append(g.full, g.open), make([]uint64, 0, segLen)
		}
		g.open = append(g.open, e)
	}
	b.pending = b.pending[:0]
}

// build replaces x. isTwin says whether two records with the same tag have the same path. build stops at such a pair
// and returns the later one, or else 0.
func (b *indexBuilder) build(x *index, isTwin func(a, b uint32) bool) (twin uint32) {
	b.distribute()
	segments := make([]*segment, 1<<b.depth)
	for i := range segments {
		segments[i] = &segment{depth: b.depth}
	}
	*x = index{dir: append([]*segment(nil), segments...), depth: b.depth}
	each := len(segments) / len(b.groups)
	for i, g := range b.groups {
		for _, s := range segments[i*each : (i+1)*each] {
			s.slots = b.emptySlots()
		}
		for _, block := range append(g.full, g.open) {
			for _, e := range block {
				if !x.insertUnique(e, isTwin) {
					return uint32(e)
				}
			}
			if block != nil {
				b.spare = append(b.spare, block[:segLen])
			}
		}
	}
	return 0
}

func (b *indexBuilder) emptySlots() []uint64 {
	var slots []uint64
	if last := len(b.spare) - 1; last >= 0 {
		slots, b.spare = b.spare[last], b.spare[:last]
	} else {
		slots = make([]uint64, segLen)
	}
	clear(slots) // also fresh memory: reading it first would cost a second page fault
	return slots
}
