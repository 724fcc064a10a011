package chunkstore

import (
	"slices"

	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/platform/buffer"
)

// overwrite is a write that is being turned into patches.
type overwrite struct {
	old     *Chunk
	length  int64 // of the new version
	patches patches
	extents []extent
	sums    []uint32            // of the new version's parts
	pages   map[int64]*pageSums // of the parts that change
}

// extent is data at an offset of a chunk.
type extent struct {
	offset int64
	data   []byte
}

func (e extent) end() int64 { return e.offset + int64(len(e.data)) }

// extents returns what a write stores where, in order.
func (w *write) extents() []extent {
	c := &w.change
	if len(c.Pieces) == 0 {
		return []extent{{c.Offset, c.Data}}
	}
	all, data := make([]extent, len(c.Pieces)), c.Data
	for n, p := range c.Pieces {
		all[n], data = extent{p.Offset, data[:p.Length]}, data[p.Length:]
	}
	return all
}

// patch makes the new version from the base's block and patches. It returns false if the chunk has to be rewritten.
func (w *write) patch(length int64) bool {
	d, base := w.d, w.base
	if !w.canPatch(length) {
		return false
	}
	old := &Chunk{d: d, key: w.key, item: base}
	o := &overwrite{old: old, length: length, extents: w.extents(), pages: make(map[int64]*pageSums)}
	o.choosePages()
	if len(base.unmerged().with(o.patches, length)) > chunkPatches || !d.images.patches.reserve(d.life, len(o.patches)) {
		return false
	}
	err := o.build()
	d.mu.Lock()
	d.images.patches.unreserve(len(o.patches))
	if err == nil {
		w.item.image = d.images.deriveLocked(base.image, length, o.patches)
	}
	d.mu.Unlock()
	if err != nil {
		w.item.Lost, w.item.Length = true, base.Length
		return true
	}
	if w.item.image == nil {
		return false
	}
	w.item.Place, w.item.Length, w.item.Sums = base.Place, length, o.sums
	for part, pages := range o.pages {
		d.notePages(w.item, part, pages[:])
	}
	return true
}

func (w *write) canPatch(length int64) bool {
	if w.base == nil || w.base.image == nil || classOf(length) > w.base.Place.class() {
		return false
	}
	w.d.mu.Lock()
	defer w.d.mu.Unlock()
	return !w.base.image.block.awaitsSmall()
}

// choosePages makes an empty patch for each page that is written, and for each from the old end to the new one: the
// block may have another version's data there.
func (o *overwrite) choosePages() {
	var next int64
	add := func(from, to int64) {
		for next = max(next, from/sum.PageBytes); next*sum.PageBytes < to; next++ {
			o.patches = append(o.patches, &patch{page: next})
		}
	}
	for _, e := range o.extents {
		add(min(e.offset, o.old.Length()), e.end())
	}
}

// build fills in the patches and the checksums. It fails if old data that it needs are corrupt.
func (o *overwrite) build() error {
	o.sums = make([]uint32, roundUp(o.length, sum.PartBytes)/sum.PartBytes)
	copy(o.sums, o.old.item.Sums)
	for rest := o.patches; len(rest) > 0; {
		part := rest[0].page / sum.PartPages
		from, to := part*sum.PartBytes, min((part+1)*sum.PartBytes, o.length)
		some := rest.within(from, to)
		rest = rest[len(some):]
		if err := o.fill(some); err != nil {
			return err
		}
		pages, count := &pageSums{}, int(roundUp(to-from, sum.PageBytes)/sum.PageBytes)
		if len(some) < count {
			if err := o.old.pageSums(part, pages); err != nil {
				return err
			}
		}
		for _, p := range some {
			pages[p.page%sum.PartPages] = sum.Of(p.data)
		}
		o.pages[part], o.sums[part] = pages, sum.All(from, int(to-from), pages[:count])
	}
	return nil
}

// fill gives the patches of one part their data, with one read at most.
func (o *overwrite) fill(some patches) error {
	var partial patches
	for _, p := range some {
		p.data = make([]byte, min(sum.PageBytes, o.length-p.offset()))
		end := min(p.offset()+sum.PageBytes, o.old.Length())
		replaces := func(e extent) bool { return e.offset <= p.offset() && e.end() >= end }
		if p.offset() < end && !slices.ContainsFunc(o.extents, replaces) {
			partial = append(partial, p)
		}
	}
	if len(partial) > 0 {
		from, to := partial[0].offset(), partial[len(partial)-1].offset()+sum.PageBytes
		old, err := o.old.Read(from, int(to-from))
		if err != nil {
			return err
		}
		for _, p := range partial {
			copy(p.data, old.Bytes[p.offset()-from:])
		}
		buffer.Put(old.Bytes)
	}
	for _, e := range o.extents {
		for _, p := range some.within(e.offset, e.end()) {
			from := max(e.offset, p.offset())
			copy(p.data[from-p.offset():], e.data[from-e.offset:])
		}
	}
	return nil
}
