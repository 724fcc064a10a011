package tree

import "math/bits"

// vacancies are the freed records. The lowest is reused first, so that the highest pages become empty.
type vacancies struct {
	records []uint64 // by page, with a bit for each of its pageLen records
	pages   []uint64 // a bit for each word of records that is not 0
	hint    uint32   // words of pages below it are 0
	count   int

	blank    *page[record] // stands in for every released page, and is never written
	released int           // pages
}

func (v *vacancies) add(id uint32) {
	p := id / pageLen
	for int(p) >= len(v.records) {
		v.records, v.pages = append(v.records, make([]uint64, 64)...), append(v.pages, 0)
	}
	v.records[p] |= 1 << (id % pageLen)
	v.pages[p/64] |= 1 << (p % 64)
	if v.count++; v.count == 1 || p/64 < v.hint {
		v.hint = p / 64
	}
}

// in returns a bit for each freed record of page p.
func (v *vacancies) in(p uint32) uint64 {
	if int(p) >= len(v.records) {
		return 0
	}
	return v.records[p]
}

// lowestPage is the first page with a freed record. There must be one.
func (v *vacancies) lowestPage() uint32 {
	for v.pages[v.hint] == 0 {
		v.hint++
	}
	return v.hint*64 + uint32(bits.TrailingZeros64(v.pages[v.hint]))
}

// take removes the lowest freed record. There must be one.
func (v *vacancies) take(nodes *arena[record]) uint32 {
	p := v.lowestPage()
	id := p*pageLen + uint32(bits.TrailingZeros64(v.records[p]))
	if v.records[p] &= v.records[p] - 1; v.records[p] == 0 {
		v.pages[p/64] &^= 1 << (p % 64)
	}
	v.count--
	if nodes.pages[p] == v.blank {
		nodes.edit(id) // allocates the page again
		v.released--
	}
	return id
}

// release gives up the memory of page p if all its records are freed.
func (v *vacancies) release(nodes *arena[record], p uint32) {
	if v.in(p) != ^uint64(0) || nodes.pages[p] == v.blank {
		return
	}
	if v.blank == nil {
		v.blank = nodes.pages[p]
	}
	nodes.pages[p], nodes.epochs[p] = v.blank, 0 // a page of epoch 0 is copied before any write
	v.released++
}

// bytes is the memory that freed records occupy.
func (v *vacancies) bytes() int64 { return int64(v.count-v.released*pageLen) * recordBytes }
