package ark

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"gopherwood/internal/ark/chain"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/planted"
)

// extents reads and writes the chunks of an open file, and tells holes from lost data. It knows what was written through
// this file; the metadata servers know what everybody had written at their last Sync or Close.
type extents struct {
	c    *Client
	attr *namespace.Attr

	mu         sync.Mutex
	ends       map[uint32]int64 // by chunk: where acknowledged writes end
	unreported map[uint32]bool
}

// span is a part of a chunk as a range of the file.
func (e *extents) span(index uint32, from, to int64) namespace.Range {
	start := int64(index) * int64(e.attr.Layout.ChunkBytes)
	return namespace.Range{Start: start + from, End: start + to}
}

// expected returns where the written bytes in a part of a chunk end; at most from if it has none.
func (e *extents) expected(ctx context.Context, index uint32, from, to int64) (int64, error) {
	r := e.span(index, from, to)
	a, err := e.c.ask(ctx, &wire.Query{Inode: e.attr.ID, Range: &r})
	if errors.Is(err, fs.ErrNotExist) {
		return 0, ErrRemoved
	}
	if err == nil && !a.Mapped {
		err = e.probe(ctx, a.Attr.Length)
	}
	if err != nil {
		return 0, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return max(a.WrittenTo-r.Start+from, min(e.ends[index], to)), nil
}

// probe is for a file of an earlier version whose ranges are not on record yet. However sparse, it has its first or its
// last chunk, unless it is lost.
func (e *extents) probe(ctx context.Context, length int64) error {
	if length == 0 {
		return nil
	}
	for _, index := range []int64{(length - 1) / int64(e.attr.Layout.ChunkBytes), 0} {
		if _, found, err := e.c.read(ctx, e.attr, uint32(index), 0, nil); found || err != nil {
			return err
		}
	}
	return ErrMissing
}

// read fills p from a chunk, with zeros where nothing has been written.
func (e *extents) read(ctx context.Context, index uint32, off int64, p []byte) error {
	n, _, err := e.c.read(ctx, e.attr, index, off, p)
	if err != nil || n == len(p) {
		return err
	}
	from, to := off+int64(n), off+int64(len(p))
	want, err := e.expected(ctx, index, from, to)
	if err == nil && want > from && !planted.MissingChunkIsHole.On() { // lost, or written since the first attempt
		if n, _, err = e.c.read(ctx, e.attr, index, off, p); err == nil && off+int64(n) < want {
			err = ErrMissing
		}
	}
	clear(p[n:])
	return err
}

// write changes a chunk. Storage pads a chunk with zeros up to the offset of a write, which must not hide lost data.
func (e *extents) write(ctx context.Context, index uint32, change chain.Change) error {
	var need int64
	if e.c.level() >= topology.LevelIntegrity {
		need = change.Offset
	}
	err := e.c.write(ctx, e.attr, index, change, need)
	if errors.Is(err, errShort) {
		switch need, err = e.expected(ctx, index, 0, change.Offset); {
		case errors.Is(err, ErrRemoved): // a file stays for as long as its writer's session
			err = ErrSession
		case err == nil:
			err = e.c.write(ctx, e.attr, index, change, need)
		}
	}
	if errors.Is(err, errShort) {
		return ErrMissing
	}
	if err == nil {
		e.add(index, change.Offset+int64(len(change.Data)))
	}
	return err
}

func (e *extents) add(index uint32, end int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ends == nil {
		e.ends, e.unreported = make(map[uint32]int64), make(map[uint32]bool)
	}
	if end > e.ends[index] {
		e.ends[index], e.unreported[index] = end, true
	}
}

// pending returns the ranges that the metadata servers have not been told of, and what to call when they have.
func (e *extents) pending() (ranges []namespace.Range, reported func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	sent := make(map[uint32]int64, len(e.unreported))
	for _, index := range slices.Sorted(maps.Keys(e.unreported)) {
		sent[index] = e.ends[index]
		r := e.span(index, 0, e.ends[index])
		if n := len(ranges); n > 0 && ranges[n-1].End == r.Start {
			ranges[n-1].End = r.End
		} else {
			ranges = append(ranges, r)
		}
	}
	return ranges, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		maps.DeleteFunc(e.unreported, func(index uint32, _ bool) bool { return e.ends[index] == sent[index] })
	}
}

// report sends a Grow or Close with the file's length and the ranges written since the last one.
func (e *extents) report(ctx context.Context, op wire.Op, length int64) (*wire.Done, error) {
	cmd := wire.Command{Do: op, Inode: e.attr.ID, Length: length, Cuts: e.attr.Cuts}
	if e.c.level() < topology.LevelIntegrity {
		return e.c.do(ctx, &cmd)
	}
	cmd.Level = topology.LevelIntegrity
	ranges, reported := e.pending()
	for ; len(ranges) > wire.MaxRanges; ranges = ranges[wire.MaxRanges:] {
		part := cmd
		part.Do, part.Length, part.Written = wire.Grow, 0, ranges[:wire.MaxRanges]
		if _, err := e.c.do(ctx, &part); err != nil {
			return nil, err
		}
	}
	cmd.Written = ranges
	d, err := e.c.do(ctx, &cmd)
	if err == nil {
		reported()
	}
	return d, err
}
