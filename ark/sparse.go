package ark

import (
	"cmp"
	"context"
	"io"
	"io/fs"
	"math/rand/v2"

	"gopherwood/internal/ark/metadata/namespace"
)

// Extent is the part of a file from Start up to End.
type Extent struct{ Start, End int64 }

// Sparse describes a file with holes. It reads as zeros outside its extents, which are in order and do not overlap.
type Sparse struct {
	Size    int64
	Extents []Extent
}

// Sparse returns where the file has data, without reading any. The result is nil for a file without known holes.
// An extent may include zeros, because a chunk is stored from its start.
func (f *File) Sparse(ctx context.Context) (*Sparse, error) {
	a := f.core.Attr()
	if a.Inline || !a.KnowsHoles() || a.Recover != 0 {
		return nil, nil
	}
	size, found := f.core.ChunkBytes(), a.Holes > 0
	for i := 0; !found && a.Length/size >= namespace.MaxHoleRanges && i < holeProbes; i++ { // Holes may be uncounted
		start := rand.Int64N(a.Length/size) * size
		end, err := f.core.WrittenEnd(ctx, namespace.Range{Start: start, End: start + size})
		if err != nil {
			return nil, pathError("read", f.name, err)
		}
		found = end < start+size
	}
	if !found {
		return nil, nil
	}
	s := &Sparse{Size: a.Length}
	return s, pathError("read", f.name, f.findExtents(ctx, s, 0, a.Length))
}

// findExtents adds the data of a range that starts with a chunk. The servers tell only where those end, so it bisects.
func (f *File) findExtents(ctx context.Context, s *Sparse, from, to int64) error {
	end, err := f.core.WrittenEnd(ctx, namespace.Range{Start: from, End: to})
	if err != nil || end <= from {
		return err
	}
	if size := f.core.ChunkBytes(); end-from > size {
		middle := from + max((end-from)/size/2, 1)*size
		if err := f.findExtents(ctx, s, from, middle); err != nil {
			return err
		}
		return f.findExtents(ctx, s, middle, end)
	}
	if n := len(s.Extents); n > 0 && s.Extents[n-1].End == from {
		s.Extents[n-1].End = end
	} else {
		s.Extents = append(s.Extents, Extent{from, end})
	}
	return nil
}

// fill writes the extents of a new file from r, and records them and its length.
func (f *File) fill(r io.Reader, s *Sparse) error {
	if s.Size > f.maxLength() {
		return fs.ErrInvalid
	}
	for _, x := range s.Extents {
		if x.Start < f.offset || x.End < x.Start || x.End > s.Size {
			return fs.ErrInvalid
		}
		f.offset = x.Start
		if _, err := f.ReadFrom(io.LimitReader(r, x.End-x.Start)); err != nil || f.offset < x.End {
			return cmp.Or(err, io.ErrUnexpectedEOF)
		}
	}
	if err := f.buffer.Sync(f.ctx); err != nil {
		return err
	}
	return f.core.Extend(f.ctx, s.Size)
}
