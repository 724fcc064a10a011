package chunkstore

import (
	"cmp"
	"slices"

	"gopherwood/internal/ark/common/sum"
)

// patch is a page of a chunk that is in the table's log, and in memory, instead of its block. Successive versions share
// it.
type patch struct {
	page int64
	data []byte // constant; shorter than a page at the end of a chunk
	uses int    // by images that are in use; guarded by Disk.mu
}

func (p *patch) offset() int64 { return p.page * sum.PageBytes }

// patches are in the order of their pages, one for each at most. A list is not modified once an image has it.
type patches []*patch

func (l patches) search(page int64) (int, bool) {
	return slices.BinarySearchFunc(l, page, func(p *patch, page int64) int { return cmp.Compare(p.page, page) })
}

// of returns the patch of a page, or nil.
func (l patches) of(page int64) *patch {
	if n, ok := l.search(page); ok {
		return l[n]
	}
	return nil
}

// within returns those that overlap a range of bytes.
func (l patches) within(from, to int64) patches {
	first, _ := l.search(from / sum.PageBytes)
	end, _ := l.search(roundUp(to, sum.PageBytes) / sum.PageBytes)
	return l[first:end]
}

// with returns the list for a chunk of the given length, in which newer patches replace those of the same pages.
func (l patches) with(newer patches, length int64) patches {
	all := slices.Clone(newer)
	for _, p := range l.within(0, length) {
		if newer.of(p.page) == nil {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b *patch) int { return cmp.Compare(a.page, b.page) })
	return all
}

// uncovered narrows a range of whole pages by the patches at both its ends. The block's file may end before those.
func (l patches) uncovered(from, to int64) (int64, int64) {
	for from < to && l.of(to/sum.PageBytes-1) != nil {
		to -= sum.PageBytes
	}
	for from < to && l.of(from/sum.PageBytes) != nil {
		from += sum.PageBytes
	}
	return from, to
}

// copyTo copies patches into whole pages that begin at an offset of the chunk.
func (l patches) copyTo(pages []byte, from int64) {
	for _, p := range l.within(from, from+int64(len(pages))) {
		page := pages[p.offset()-from:][:sum.PageBytes]
		clear(page[copy(page, p.data):])
	}
}

// savedPatch is a patch as encoded in the log and in the database.
type savedPatch struct {
	Page int64  `cbor:"1,keyasint"`
	Data []byte `cbor:"2,keyasint,omitempty"` // empty: the same as in the committed version
}

// save encodes a list, without the data that it shares with the committed version.
func (l patches) save(committed patches) (saved []savedPatch) {
	for _, p := range l {
		s := savedPatch{Page: p.page}
		if committed.of(p.page) != p {
			s.Data = p.data
		}
		saved = append(saved, s)
	}
	return saved
}

// restore builds the image of a decoded item. A shared patch that the committed version lacks was merged before the
// row was saved.
func (i *item) restore(saved []savedPatch, committed *item) {
	if i == nil || i.Place == 0 {
		return
	}
	var list patches
	for _, s := range saved {
		if len(s.Data) > 0 {
			list = append(list, &patch{page: s.Page, data: s.Data})
		} else if p := committed.unmerged().of(s.Page); p != nil {
			list = append(list, p)
		}
	}
	i.image = newImage(i.Length, list)
}

// unmerged returns the item's patches. i may be nil.
func (i *item) unmerged() patches {
	if i == nil {
		return nil
	}
	return i.image.unmerged()
}
