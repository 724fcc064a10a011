package chunkstore

import (
	"errors"
	"slices"
	"sync"

	"gopherwood/internal/ark/buffer"
	"gopherwood/internal/ark/chain"
	"gopherwood/internal/ark/sum"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/vfs"
)

// ErrLost says that the disk has damaged a chunk's data.
var ErrLost = errors.New("the data on disk is corrupt")

// Chunk is a version of a chunk that can be read, whatever happens to the chunk, until it is released.
type Chunk struct {
	d    *Disk
	key  key
	item *item
}

// InEffect returns a chunk's version in effect; nil if there is no chunk.
func (d *Disk) InEffect(t topology.TargetID, id chain.ChunkID) *Chunk {
	k := key{t, id}
	d.mu.Lock()
	defer d.mu.Unlock()
	i := d.live.get(k).InEffect
	if i == nil || i.Record.Removed {
		return nil
	}
	d.use(i, 1)
	return &Chunk{d, k, i}
}

// Version returns a certain version of a chunk, in effect or new; nil if it is not there, be it that it is still being
// written.
func (d *Disk) Version(t topology.TargetID, id chain.ChunkID, v chain.Version) *Chunk {
	k := key{t, id}
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.live.get(k)
	if w := d.writing[k]; w != nil && w.record.Version == v {
		r.New = nil
	}
	for _, i := range []*item{r.New, r.InEffect} {
		if i != nil && i.Record.Version == v {
			d.use(i, 1)
			return &Chunk{d, k, i}
		}
	}
	return nil
}

// Written is closed when no version of the chunk is being written that has been asked for before.
func (d *Disk) Written(t topology.TargetID, id chain.ChunkID) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if w := d.writing[key{t, id}]; w != nil {
		return w.over
	}
	return nothing
}

var nothing = func() chan struct{} { c := make(chan struct{}); close(c); return c }()

// Release ends the reading.
func (c *Chunk) Release() {
	c.d.mu.Lock()
	defer c.d.mu.Unlock()
	c.d.use(c.item, -1)
}

// Length is how many bytes the chunk has.
func (c *Chunk) Length() int64 { return c.item.Length }

// Version is the version that can be read.
func (c *Chunk) Version() chain.Version { return c.item.Record.Version }

// Lost says whether the data are known to be damaged.
func (c *Chunk) Lost() bool { return c.item.Lost }

// Data are bytes that have been checked. They are a buffer's (package buffer).
type Data struct {
	Bytes []byte
	Sum   uint32
}

// Read returns up to n bytes from an offset on, fewer if the chunk ends before. ErrLost says that they are damaged;
// another disk has to give them.
func (c *Chunk) Read(off int64, n int) (Data, error) {
	if c.item.Lost && c.item.Place == 0 { // otherwise the checksums tell which parts are intact
		return Data{}, ErrLost
	}
	n = int(min(int64(n), c.item.Length-off))
	if n <= 0 {
		return Data{}, nil
	}
	for try := 1; ; try++ {
		data, err := c.read(off, n)
		switch {
		case err == nil:
			return data, nil
		case try == readAgain:
			c.lose()
			return Data{}, ErrLost
		}
	}
}

// lose notes that the data are damaged.
func (c *Chunk) lose() {
	if c.item.Lost {
		return
	}
	c.mark()
	if c.d.cfg.Lost != nil && c.key.target&quarantineBit == 0 {
		c.d.cfg.Lost(c.key.target, c.key.chunk)
	}
}

func (c *Chunk) mark() {
	k := lose
	if c.d.Summary().Upgraded {
		k = damage
	}
	c.d.order.Lock()
	c.d.log(&change{Kind: k, Target: c.key.target, Chunk: c.key.chunk, Version: c.item.Record.Version}, nil)
	c.d.order.Unlock()
}

// read reads whole parts, or only pages if they are of one part whose pages have known checksums.
func (c *Chunk) read(off int64, n int) (Data, error) {
	end := off + int64(n)
	if all := c.d.smallOf(c.item); all != nil {
		b := buffer.Get(n)
		copy(b, all[off:])
		return Data{b, sum.Of(b)}, nil
	}
	first, last := off/sum.PartBytes, (end-1)/sum.PartBytes
	from, to := first*sum.PartBytes, min((last+1)*sum.PartBytes, c.item.Length)
	var known *pageSums
	if first == last && (from < off || end < to) {
		if known = c.d.pages.of(c.item, first); known != nil {
			from, to = off/sum.PageBytes*sum.PageBytes, min((end+sum.PageBytes-1)/sum.PageBytes*sum.PageBytes, c.item.Length)
		}
	}
	b := buffer.Get(int((to - from + vfs.BlockSize - 1) / vfs.BlockSize * vfs.BlockSize))
	if err := c.d.blocks.read(c.item.Place, b, from); err != nil {
		return Data{}, err // the system may still have the buffer
	}
	b = b[:to-from]
	pages := sum.Pages(from, b)
	if !c.right(from, pages, known) {
		buffer.Put(b)
		return Data{}, ErrLost
	}
	if known == nil {
		c.d.pages.note(c.item, int(first), pages)
	}
	b = b[:copy(b, b[off-from:end-from])]
	if (off|end)%sum.PageBytes == 0 {
		return Data{b, sum.All(off, n, pages[(off-from)/sum.PageBytes:(end-from)/sum.PageBytes])}, nil
	}
	return Data{b, sum.Of(b)}, nil
}

// right says whether pages from an offset on have the checksums that they should have: those of their part, or of the
// parts that they are.
func (c *Chunk) right(from int64, pages []uint32, known *pageSums) bool {
	if known != nil {
		first := from / sum.PageBytes % sum.PartPages
		return slices.Equal(pages, known[first:int(first)+len(pages)])
	}
	for p := from / sum.PartBytes; len(pages) > 0; p++ {
		n := min(len(pages), sum.PartPages)
		at := p * sum.PartBytes
		if sum.All(at, int(min(sum.PartBytes, c.item.Length-at)), pages[:n]) != c.item.Sums[p] {
			return false
		}
		pages = pages[n:]
	}
	return true
}

// pageSums are the checksums of a part's pages.
type pageSums [sum.PartPages]uint32

// pages remembers those of parts that were written or read lately.
type pages struct {
	mu       sync.Mutex
	now, old map[pageKey]*pageSums
}

type pageKey struct {
	item *item
	part int
}

func (p *pages) of(i *item, part int64) *pageSums {
	k := pageKey{i, int(part)}
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.now[k]; s != nil {
		return s
	}
	s := p.old[k]
	if s != nil {
		p.keep(k, s)
	}
	return s
}

// note takes the checksums of pages from the beginning of a part on.
func (p *pages) note(i *item, part int, pages []uint32) {
	all := make([]pageSums, (len(pages)+sum.PartPages-1)/sum.PartPages)
	p.mu.Lock()
	defer p.mu.Unlock()
	for n := range all {
		pages = pages[copy(all[n][:], pages):]
		p.keep(pageKey{i, part + n}, &all[n])
	}
}

func (p *pages) keep(k pageKey, s *pageSums) {
	if p.now == nil || len(p.now) >= maxPages {
		p.old, p.now = p.now, make(map[pageKey]*pageSums)
	}
	p.now[k] = s
}
