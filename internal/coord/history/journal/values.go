package journal

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"weak"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
)

// A change has the data before and after it, so every value appears in two records. Large values are therefore kept
// outside the records. A block lists their places, and a value that an earlier block has stored is not stored again.
// The writer recognizes it by its address in memory, which unlike a hash cannot confuse two values.

// value is a changelog.Value in a block. It has its Data until it is stored, and a place from then on.
type value struct {
	changelog.Value
	place
}

// place says where a value is stored.
type place struct {
	file                  segmentName
	offset                int64
	rawBytes, storedBytes int // the second is less if the value is compressed
	sum                   uint32
}

// placeBytes is the size of a value's zxid and place in a block's header.
const placeBytes = 44

func (v *value) append(to []byte) []byte {
	for _, n := range [...]uint64{uint64(v.Zxid), v.file.number, v.file.revision, uint64(v.offset)} {
		to = le.AppendUint64(to, n)
	}
	return le.AppendUint32(le.AppendUint32(le.AppendUint32(to, uint32(v.rawBytes)), uint32(v.storedBytes)), v.sum)
}

func parseValue(b []byte) value {
	return value{changelog.Value{Zxid: int64(le.Uint64(b))}, place{
		segmentName{le.Uint64(b[8:]), le.Uint64(b[16:])}, int64(le.Uint64(b[24:])),
		int(le.Uint32(b[32:])), int(le.Uint32(b[36:])), le.Uint32(b[40:]),
	}}
}

// valuesAfter returns the values of b's records after a zxid.
func (b *block) valuesAfter(zxid int64) []value {
	first, _ := slices.BinarySearchFunc(b.values, zxid+1, func(v value, z int64) int { return cmp.Compare(v.Zxid, z) })
	return b.values[first:]
}

// valuesOf returns the values of one record, and their size.
func (b *block) valuesOf(zxid int64) (values []value, size int) {
	values = b.valuesAfter(zxid - 1)
	values = values[:len(values)-len(b.valuesAfter(zxid))]
	for i := range values {
		size += values[i].rawBytes
	}
	return values, size
}

// places has the values that were written to a segment, by their addresses. It does not keep them in memory.
type places map[weak.Pointer[byte]]place

// placeValues gives b's values their places: in one of the sources if it has them, and otherwise behind b's header at
// the end of s. It returns the bytes of the latter, and what s.written gains once they are there.
func (s *segmentFile) placeValues(b *block, sources []*segment) (stored [][]byte, added places) {
	b.values, b.valueBytes, added = slices.Clone(b.values), 0, places{}
	for i := range b.values {
		v := &b.values[i]
		if v.Data == nil { // a rewrite has copied it already
			continue
		}
		address := weak.Make(&v.Data[0])
		known, found := added[address]
		for j := len(sources) - 1; j >= 0 && !found; j-- {
			known, found = sources[j].written[address]
		}
		if !found || known.rawBytes != len(v.Data) {
			data := b.compress(nil, v.Data, b.valueBytes)
			known = place{s.name, s.end + int64(b.headerBytes()+b.valueBytes), len(v.Data), len(data), checksum(data)}
			stored, added[address] = append(stored, data), known
			b.valueBytes += len(data)
		}
		v.Data, v.place = nil, known
	}
	return stored, added
}

// sources returns the newest segments, to whose values the next block may refer. A file stays for as long as a block
// refers to it, so they are limited to a share of the journal's size, and to the time that one segment spans.
func (w *writer) sources(b *block) []*segment {
	first := len(w.segments) - 1
	for size := int64(0); first > 0 && size < w.opts.MaxBytes/minSegments; first-- {
		s := w.segments[first-1]
		if !w.spans(s, b) {
			break
		}
		size += s.sizeBytes
	}
	for _, s := range w.segments[:first] {
		s.written = nil
	}
	return w.segments[first:]
}

// data returns a copy of a value. If it is lost, the error matches errDamaged.
func (r *blockReader) data(v *value) ([]byte, error) {
	if v.Data != nil {
		return bytes.Clone(v.Data), nil
	}
	if err := r.open(v.file); err != nil {
		return nil, err
	}
	stored := make([]byte, v.storedBytes)
	if err := readChecked(r.file, stored, v.offset, v.sum); err != nil {
		return nil, fmt.Errorf("value in %s: %w", v.file, err)
	}
	return decompress(nil, stored, v.rawBytes)
}

// decode returns the changes of one of b's records that a filter selects.
func (r *blockReader) decode(b *block, record changelog.Record, f change.Filter) (change.Transaction, error) {
	values, _ := b.valuesOf(record.Zxid())
	var failed error
	t, err := record.DecodeWith(f.Matches, func(number uint64) (data []byte, found bool) {
		if number < uint64(len(values)) && failed == nil {
			data, failed = r.data(&values[number])
		}
		return data, data != nil
	})
	if err != nil {
		return t, cmp.Or(failed, errors.Join(errDamaged, err))
	}
	return t, nil
}

// load returns a copy of a stored block as it was in memory, but without the victims, and with the new places of the
// values that have moved.
func (r *blockReader) load(b *block, victims []string, moved map[place]place) (*block, error) {
	records, err := r.records(b)
	if err != nil {
		return nil, err
	}
	c := b.without(victims, records)
	loaded := map[place][]byte{}
	for i := range c.values {
		v := &c.values[i]
		if to, ok := moved[v.place]; ok {
			v.place = to
			continue
		}
		if loaded[v.place] == nil {
			loaded[v.place], err = r.data(v)
		}
		if err != nil {
			return nil, err
		}
		v.Data = loaded[v.place]
	}
	return c, nil
}

// filesOf returns the files that some segments consist of, or refer to.
func filesOf(segments []*segment) map[segmentName]bool {
	files := map[segmentName]bool{}
	for _, s := range segments {
		files[s.name] = true
		maps.Copy(files, s.refersTo)
	}
	return files
}

// bytesOf returns the size of filesOf(segments).
func (w *writer) bytesOf(segments []*segment) (sum int64) {
	files := filesOf(segments)
	for _, s := range slices.Concat(w.segments, w.valueFiles) {
		if files[s.name] {
			sum += s.sizeBytes
		}
	}
	return sum
}

// keepValueFiles renames the files that are no segments any more, but have values to which segments refer.
func (w *writer) keepValueFiles() error {
	files := filesOf(w.segments)
	for _, s := range w.segments {
		delete(files, s.name)
	}
	var kept []*segment
	for _, name := range slices.SortedFunc(maps.Keys(files), segmentName.compare) {
		file := w.path(name) + valuesSuffix
		if err := w.opts.FS.Rename(w.path(name), file); err != nil && !isAbsent(err) {
			return err
		}
		size, _ := w.opts.FS.Stat(file) // a reader finds out if it is lost
		kept = append(kept, &segment{name: name, sizeBytes: size})
	}
	w.valueFiles = kept
	return nil
}
