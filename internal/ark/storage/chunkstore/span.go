package chunkstore

import (
	"slices"

	"gopherwood/internal/ark/common/sum"
)

// span is what has to be read from a chunk to verify a range of it.
type span struct {
	off, end int64 // the range
	from, to int64 // the pages around it; to is at most the chunk's length
	// The page checksums of the first and the last part, if those are not read whole.
	head, tail *pageSums
}

// partsOf returns the whole parts around a range.
func (c *Chunk) partsOf(off int64, n int) span {
	end := off + int64(n)
	return span{off: off, end: end, from: off / sum.PartBytes * sum.PartBytes, to: min(roundUp(end, sum.PartBytes), c.item.Length)}
}

// pagesOf narrows partsOf to the pages around the range, at each end whose page checksums are known.
func (c *Chunk) pagesOf(off int64, n int) span {
	s := c.partsOf(off, n)
	from, to := off/sum.PageBytes*sum.PageBytes, min(roundUp(s.end, sum.PageBytes), c.item.Length)
	first, last := s.from/sum.PartBytes, (s.to-1)/sum.PartBytes
	if from > s.from || first == last && to < s.to {
		s.head = c.knownPageSums(first)
	}
	if first == last {
		s.tail = s.head
	} else if to < s.to {
		s.tail = c.knownPageSums(last)
	}
	if s.head != nil {
		s.from = from
	}
	if s.tail != nil {
		s.to = to
	}
	return s
}

// bytes is the size of the buffer for the span.
func (s *span) bytes() int { return int(roundUp(s.to-s.from, sum.PageBytes)) }

// wanted returns the range within the span's buffer.
func (s *span) wanted(b []byte) []byte { return b[s.off-s.from : s.end-s.from] }

// isWholeParts reports whether the range consists of whole parts of an item.
func (s *span) isWholeParts(i *item) bool {
	return s.off%sum.PartBytes == 0 && (s.end%sum.PartBytes == 0 || s.end == i.Length)
}

// storedSum returns the checksum that a range of whole parts should have.
func (s *span) storedSum(i *item) (all uint32) {
	for at := s.off; at < s.end; at += sum.PartBytes {
		all = sum.Join(all, i.Sums[at/sum.PartBytes], int(min(sum.PartBytes, s.end-at)))
	}
	return all
}

// matches reports whether the checksums of the span's pages are those of an item.
func (s *span) matches(i *item, pages []uint32) bool {
	for at := s.from; len(pages) > 0; at = roundUp(at+1, sum.PartBytes) {
		first := int(at / sum.PageBytes % sum.PartPages)
		n := min(len(pages), sum.PartPages-first)
		var known *pageSums
		if at == s.from {
			known = s.head
		} else if n == len(pages) {
			known = s.tail
		}
		if known != nil && !slices.Equal(pages[:n], known[first:first+n]) || known == nil && !i.partMatches(at/sum.PartBytes, pages) {
			return false
		}
		pages = pages[n:]
	}
	return true
}

// verify checks the buffer of a span, and returns the checksum of its range. If more was read than the range needs, it
// records the page checksums for the next time.
func (c *Chunk) verify(s *span, b []byte) (checksum uint32, ok bool) {
	if c.Unverified && !c.item.Lost && s.isWholeParts(c.item) {
		return s.storedSum(c.item), true
	}
	pages := sum.Pages(s.from, b[:s.to-s.from])
	if !s.matches(c.item, pages) {
		return 0, false
	}
	if s.head == nil && s.tail == nil {
		c.d.images.pages.note(c.item, s.from/sum.PartBytes, pages)
	}
	first, last := s.from/sum.PartBytes, (s.to-1)/sum.PartBytes
	if s.off-s.from >= sum.PageBytes && first < last {
		c.d.notePages(c.item, first, pages[:sum.PartPages])
	}
	if s.to-s.end >= sum.PageBytes || s.off-s.from >= sum.PageBytes && first == last {
		c.d.notePages(c.item, last, pages[(last*sum.PartBytes-s.from)/sum.PageBytes:])
	}
	if s.off%sum.PageBytes == 0 && (s.end%sum.PageBytes == 0 || s.end == s.to) {
		return sum.All(s.off, int(s.end-s.off), pages[(s.off-s.from)/sum.PageBytes:roundUp(s.end-s.from, sum.PageBytes)/sum.PageBytes]), true
	}
	return sum.Of(s.wanted(b)), true
}
