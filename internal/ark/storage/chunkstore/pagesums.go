package chunkstore

import (
	"sync"

	"gopherwood/internal/ark/common/recent"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/platform/buffer"
)

// pageSums are the checksums of a part's pages.
type pageSums [sum.PartPages]uint32

// pageSumCache caches the page checksums of recently written or read parts. The versions in a block share the entries
// of the parts in which they do not differ.
type pageSumCache struct {
	mu    sync.Mutex
	parts recent.Map[pageKey, *stampedSums]
}

type pageKey struct {
	block *block
	part  int64
}

type stampedSums struct {
	sums  pageSums
	stamp uint32 // see image
}

func (p *pageSumCache) of(i *item, part int64) *pageSums {
	k := pageKey{i.image.block, part}
	p.mu.Lock()
	defer p.mu.Unlock()
	s, _ := p.parts.Get(k)
	if s == nil || s.stamp != i.image.stampOf(part) {
		return nil
	}
	return &s.sums
}

// note caches the checksums of consecutive pages, starting at the beginning of a part.
func (p *pageSumCache) note(i *item, part int64, pages []uint32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for ; len(pages) > 0; part++ {
		s := &stampedSums{stamp: i.image.stampOf(part)}
		pages = pages[copy(s.sums[:], pages):]
		p.parts.Set(pageKey{i.image.block, part}, s)
	}
}

// forget drops the parts of a block that begin at or after an offset. Disk.mu is held.
func (p *pageSumCache) forget(b *block, from int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for at := roundUp(from, sum.PartBytes); at < b.end; at += sum.PartBytes {
		p.parts.Delete(pageKey{b, at / sum.PartBytes})
	}
}

// notePages records the checksums of consecutive pages that are being written, starting at the beginning of a part.
func (d *Disk) notePages(i *item, part int64, pages []uint32) {
	d.images.pages.note(i, part, pages)
	d.sums.store(i.Place, part, pages)
}

// knownPageSums returns the checksums of a part's pages from memory or from the disk, or nil.
func (c *Chunk) knownPageSums(part int64) *pageSums {
	if known := c.d.images.pages.of(c.item, part); known != nil {
		return known
	}
	return c.d.sums.load(c.item, part)
}

// pageSums gets the checksums of a part's pages for an overwrite. It reads the part unless they are in memory: the
// checksum file is right only with high probability, and an error here would spoil the new version.
func (c *Chunk) pageSums(part int64, into *pageSums) error {
	if known := c.d.images.pages.of(c.item, part); known != nil {
		*into = *known
		return nil
	}
	data, err := c.Read(part*sum.PartBytes, sum.PartBytes)
	copy(into[:], sum.Pages(0, data.Bytes))
	buffer.Put(data.Bytes)
	return err
}

// partMatches reports whether the checksums of all pages of a part combine to the part's checksum.
func (i *item) partMatches(part int64, pages []uint32) bool {
	at := part * sum.PartBytes
	n := min(sum.PartBytes, i.Length-at)
	return sum.All(at, int(n), pages[:roundUp(n, sum.PageBytes)/sum.PageBytes]) == i.Sums[part]
}
