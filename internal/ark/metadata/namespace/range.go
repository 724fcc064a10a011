package namespace

import (
	"encoding/binary"
	"iter"
	"math"

	"gopherwood/internal/ark/common/kv"
)

// Range is the bytes of a file from Start up to, but not including, End.
type Range struct {
	_          struct{} `cbor:",toarray"`
	Start, End int64
}

// Written records which ranges of files have been written, so that lost data can be told from holes. It is a lower
// bound: a range on record must exist, and others may.
type Written struct{ t *Tree }

// WrittenOf returns the written ranges of a tree's files. Those of one file neither overlap nor touch.
func WrittenOf(t *Tree) Written { return Written{t} }

// Len returns the number of ranges.
func (w Written) Len() int { return w.t.totals.Ranges }

func rangeKey(id Inode, end int64) []byte { return key(rangeTable, uint64(id), uint64(max(end, 0))) }

// from yields a file's ranges that end at or after an offset.
func (w Written) from(id Inode, n written, offset int64) iter.Seq[Range] {
	return func(yield func(Range) bool) {
		if n.writtenTo > 0 && n.writtenTo >= offset && !yield(Range{End: n.writtenTo}) || n.ranges == 0 {
			return
		}
		for k, value := range w.t.store.Scan(kv.Range{From: rangeKey(id, offset), To: kv.Prefix(key(rangeTable, id)).To}) {
			start, _ := binary.Uvarint(value)
			if !yield(Range{Start: int64(start), End: int64(binary.BigEndian.Uint64(k[numberKeyBytes:]))}) {
				return
			}
		}
	}
}

// replace replaces a run of a file's ranges by what merge returns for it, which may be empty. The run is those that end at
// or after from, and start at or before to.
func (w Written) replace(id Inode, from, to int64, merge func(run []Range) Range) {
	w.t.update(id, func(n *inode) {
		var run []Range
		for r := range w.from(id, n.written, from) {
			if r.Start > to {
				break
			}
			run = append(run, r)
		}
		for _, r := range run {
			if w.t.totals.Ranges--; r.Start == 0 {
				n.writtenTo = 0
			} else {
				w.t.store.Delete(rangeKey(id, r.End))
				n.ranges--
			}
		}
		r := merge(run)
		if r.Start >= r.End {
			return
		}
		if w.t.totals.Ranges++; r.Start == 0 {
			n.writtenTo = r.End
		} else {
			w.t.store.Insert(rangeKey(id, r.End), binary.AppendUvarint(nil, uint64(r.Start)))
			n.ranges++
		}
	})
}

// Add records a range of a file that exists.
func (w Written) Add(id Inode, r Range) {
	if r.Start < 0 || r.Start >= r.End {
		return
	}
	w.replace(id, r.Start, r.End, func(run []Range) Range {
		if len(run) == 0 {
			return r
		}
		return Range{Start: min(r.Start, run[0].Start), End: max(r.End, run[len(run)-1].End)}
	})
}

// Truncate drops the ranges beyond a length.
func (w Written) Truncate(id Inode, length int64) {
	if length == math.MaxInt64 { // nothing is beyond it, and length+1 would overflow
		return
	}
	w.replace(id, length+1, math.MaxInt64, func(run []Range) Range {
		if len(run) == 0 {
			return Range{}
		}
		return Range{Start: run[0].Start, End: length}
	})
}

// Has reports whether a file has any range on record.
func (w Written) Has(id Inode) bool {
	n, _ := w.t.get(id)
	return n.writtenTo > 0 || n.ranges > 0
}

// StoredFile is a file as it was read from a tree, which must not change while it is in use.
type StoredFile struct {
	Attr
	t       *Tree
	written written
}

// File returns the written ranges of one file.
func (w Written) File(id Inode) *StoredFile {
	n, _ := w.t.get(id)
	return &StoredFile{n.Attr, w.t, n.written}
}

// Within yields the written parts of a range, in order.
func (f *StoredFile) Within(r Range) iter.Seq[Range] {
	return func(yield func(Range) bool) {
		for s := range WrittenOf(f.t).from(f.ID, f.written, r.Start+1) {
			if s.Start >= r.End || !yield(Range{Start: max(s.Start, r.Start), End: min(s.End, r.End)}) {
				return
			}
		}
	}
}

// WrittenEnd is where the written bytes in a range end; 0 if it has none.
func (f *StoredFile) WrittenEnd(r Range) (end int64) {
	for part := range f.Within(r) {
		end = part.End
	}
	return end
}

// All yields the ranges of all files, in order.
func (w Written) All(yield func(Inode, Range) bool) {
	each(w.t.inodes(0), func(n *inode) bool {
		return each(w.from(n.ID, n.written, 0), func(r Range) bool { return yield(n.ID, r) })
	})
}
