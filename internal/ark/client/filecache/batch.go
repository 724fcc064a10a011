package filecache

import (
	"slices"
	"sort"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/buffer"
)

// batch is the dirty data of one chunk that goes into one write.
type batch struct {
	segments []segment     // in order; they do not overlap
	bytes    int64         // of their buffers
	before   *batch        // the chunk's previous batch, still being sent; may be nil
	done     chan struct{} // closed when it has been sent or abandoned; nil while it accepts data
	dropped  bool          // it is not to be sent
	sent     bool          // it is on the wire, or was

	set      *namespace.Update // of the sync that has sent it; may be nil
	reported bool              // it went inline, together with set
}

type segment struct {
	off  int64 // in the chunk
	data []byte
}

func (s *segment) end() int64 { return s.off + int64(len(s.data)) }

// put adds data at an offset. A new buffer gets room for at least reserve bytes.
func (b *batch) put(p []byte, off int64, reserve int) {
	end := off + int64(len(p))
	first := sort.Search(len(b.segments), func(i int) bool { return b.segments[i].end() >= off })
	last := first
	for last < len(b.segments) && b.segments[last].off < end {
		last++
	}
	joined, all := b.segments[first:last], segment{off: off}
	if len(joined) > 0 {
		all.off, end = min(off, joined[0].off), max(end, joined[len(joined)-1].end())
	}
	if n := int(end - all.off); len(joined) > 0 && joined[0].off == all.off && cap(joined[0].data) >= n {
		all.data, joined = joined[0].data[:n], joined[1:]
	} else {
		all.data = buffer.Get(max(n, reserve))[:n]
		b.bytes += int64(cap(all.data))
	}
	for _, s := range joined {
		copy(all.data[s.off-all.off:], s.data)
		b.bytes -= int64(cap(s.data))
		buffer.Put(s.data)
	}
	copy(all.data[off-all.off:], p)
	b.segments = slices.Replace(b.segments, first, last, all)
}

// touches reports whether the batch has data in a range of its chunk.
func (b *batch) touches(from, to int64) bool {
	i := sort.Search(len(b.segments), func(i int) bool { return b.segments[i].end() > from })
	return i < len(b.segments) && b.segments[i].off < to
}

// change returns the batch as a write. The data of several segments is copied into one new buffer.
func (b *batch) change(chunkBytes int64) chain.Change {
	if s := b.segments[0]; len(b.segments) == 1 {
		return chain.Change{Whole: int64(len(s.data)) == chunkBytes, Offset: s.off, Data: s.data}
	}
	n := 0
	for _, s := range b.segments {
		n += len(s.data)
	}
	c := chain.Change{Data: buffer.Get(n)[:0]}
	for _, s := range b.segments {
		c.Data, c.Pieces = append(c.Data, s.data...), append(c.Pieces, chain.Piece{Offset: s.off, Length: len(s.data)})
	}
	return c
}

func (b *batch) free() {
	for _, s := range b.segments {
		buffer.Put(s.data)
	}
	b.segments = nil
}
