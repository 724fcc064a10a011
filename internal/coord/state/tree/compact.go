package tree

import (
	"cmp"
	"math/bits"
	"slices"
)

// compactor frees the memory that deletions leave between the surviving znodes, so that values of any size can use it.
// A pass first closes the sparsest chunks to new blobs. It then visits the pages of records from the last to the first,
// and moves blobs out of the closed chunks, and records into the gaps of lower pages.
//
// Only the layout changes, which no result, digest or snapshot depends on. Each server compacts at its own pace.
type compactor struct {
	t *Tree

	pages, left uint32   // of the pass: in all, and still to visit; left is 0 between passes
	closed      []uint32 // chunks that the pass empties
	lowest      int64    // the least memory that the tree has held during the pass
	zxid        int64    // at which the pass began
	residue     int64    // waste that the last pass could not free, and that therefore starts no other
	hindered    bool     // a View was open during the last pass
	work        int      // done in this step, in bytes copied or the equivalent
	path        []byte   // scratch
}

// Compact does one bounded step of compaction if more than slack bytes are wasted, and reports whether there is more to
// do. Steps get longer when the tree grows, so that a pass ends before it has grown by another slack. For the rules on
// locking it is a write.
func Compact(t *Tree, slack int64) (more bool) {
	c := &t.compactor
	c.t, c.work = t, 0
	for ; len(t.reclaim) > 0 && c.work < compactStep; c.work += maxReclaim * visitWork {
		t.drain()
	}
	if keep := slack / maxChunk; int64(len(t.blobs.kept)) > keep {
		t.blobs.kept = slices.Delete(t.blobs.kept, int(keep), len(t.blobs.kept))
	}
	if c.left == 0 && len(t.reclaim) == 0 && c.isDue(slack) {
		c.begin()
	}
	if c.left == 0 {
		return len(t.reclaim) > 0
	}
	c.step(slack)
	return true
}

// waste is the memory of free slots and freed records.
func (c *compactor) waste() int64 { return c.t.blobs.vacant + c.t.vacant.bytes() }

// held is the memory of all chunks and pages.
func (c *compactor) held() int64 {
	return c.t.blobs.bytes + int64(len(c.t.nodes.pages)-c.t.vacant.released)*pageLen*recordBytes
}

func (c *compactor) isDue(slack int64) bool {
	if c.hindered && len(c.t.views) == 0 {
		c.hindered, c.residue = false, 0
	}
	c.residue = min(c.residue, c.waste())
	return c.waste()-c.residue > slack
}

func (c *compactor) begin() {
	c.pages = (c.t.nodes.next + pageLen - 1) / pageLen
	c.left, c.lowest, c.zxid, c.residue = c.pages, c.held(), c.t.zxid, 0
	for k := range c.t.blobs.classes {
		c.closeSparse(k)
	}
}

// closeSparse closes the sparsest chunks of class k, until no more would be vacant than in a new chunk.
func (c *compactor) closeSparse(k int) {
	s := &c.t.blobs
	var open []uint32
	var vacant int64
	for no := s.classes[k].head; no != 0; no = s.chunks[no].next {
		open, vacant = append(open, no), vacant+s.chunks[no].vacant()
	}
	slices.SortFunc(open, func(a, b uint32) int {
		x, y := &s.chunks[a], &s.chunks[b]
		return cmp.Compare(uint64(x.used)*uint64(y.slots), uint64(y.used)*uint64(x.slots))
	})
	fitting := int64(chunkBytes(k, s.classes[k].used))
	for _, no := range open {
		if vacant <= fitting {
			break
		}
		ch := &s.chunks[no]
		s.unlist(no)
		ch.closed, c.closed = true, append(c.closed, no)
		vacant -= int64(ch.slots) * int64(ch.size)
	}
	c.residue += max(vacant, 0)
}

func (c *compactor) step(slack int64) {
	c.hindered = c.hindered || len(c.t.views) > 0
	c.lowest = min(c.lowest, c.held())
	due := int64(c.pages) * (c.held() - c.lowest) / max(slack, 1)
	for c.left > 0 && (c.work < compactStep || (int64(c.pages-c.left) < due && c.work < maxCompactStep)) {
		c.left--
		c.visit(c.left)
	}
	if c.left == 0 {
		c.end()
	}
}

// end reopens the chunks that still have blobs, which a View has kept there.
func (c *compactor) end() {
	s := &c.t.blobs
	for _, no := range c.closed {
		if ch := &s.chunks[no]; ch.closed {
			ch.closed = false
			s.list(no)
			c.residue += ch.vacant()
		}
	}
	c.closed = nil
	if c.zxid == c.t.zxid { // without writes, all that is left is residue
		c.residue = c.waste()
	}
}

// visit compacts page p. What a View shows stays in place, because moving it would take more memory instead of less.
func (c *compactor) visit(p uint32) {
	t := c.t
	c.work += visitWork
	sparse := t.vacant.in(p) != 0 && len(t.views) == 0
	for id := max(p*pageLen, root); id < min((p+1)*pageLen, t.nodes.next) && t.vacant.in(p) != ^uint64(0); id++ {
		r := t.nodes.at(id)
		if c.work += visitWork; r.kind() == freed {
			continue
		}
		if t.blobs.chunks[r.blob().chunk].closed && !isShown(t.views, id, r.blob()) {
			c.moveBlob(id)
		}
		if sparse && t.vacant.lowestPage() < p && r.numChildren() <= maxMovedChildren {
			c.moveRecord(id)
		}
	}
	t.vacant.release(&t.nodes, p)
	if t.nodes.pages[p] != t.vacant.blank {
		c.residue += int64(bits.OnesCount64(t.vacant.in(p))) * recordBytes
	}
}

func (c *compactor) moveBlob(id uint32) {
	s, r := &c.t.blobs, c.t.nodes.edit(id)
	to, b := s.alloc(r.blobLen())
	c.work += copy(b, s.at(r.blob(), len(b))) + 4*visitWork
	s.release(r.blob())
	r.setBlob(to)
}

// moveRecord gives a znode the lowest freed record, and updates everything that refers to it. No View may be open,
// because the blobs that a View keeps are known by their records.
func (c *compactor) moveRecord(from uint32) {
	t := c.t
	to := t.newRecord()
	r := t.nodes.edit(to)
	*r = *t.nodes.at(from)
	t.unlink(from)
	t.relink(to)
	switch r.kind() {
	case ephemeral:
		t.sessions.disown(t, from)
		t.sessions.reown(t, to)
	case container, ttl:
		t.reap.edit(uint32(r.owner)).id = to
	}
	for id := r.child; id != 0 && r.kind() != ephemeral; id = t.nodes.at(id).next {
		t.nodes.edit(id).parent = to
		c.work += 4 * visitWork
	}
	c.path = t.appendPath(c.path[:0], to)
	tag := t.hash.tag(alias(c.path))
	t.index.remove(tag, from)
	t.index.insert(tag, to)
	t.quotaUndone(r, to)
	t.counters.raise(to, r.cversion)
	t.freeRecord(from)
	c.work += len(c.path) + 32*visitWork
}
