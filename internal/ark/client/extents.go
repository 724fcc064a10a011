package client

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Reads and writes distinguish holes from lost data. A File knows the ranges written through it; the metadata servers
// know the ranges that all writers have reported.

// extent is what a File has written to a chunk since its last report.
type extent struct {
	end   int64  // in the chunk
	write uint64 // File.writes after the chunk's last write
}

// span converts a range of a chunk to a range of the file.
func (f *File) span(index uint32, from, to int64) namespace.Range {
	start := int64(index) * f.ChunkBytes()
	return namespace.Range{Start: start + from, End: start + to}
}

// expected returns where the written bytes in [from, to) of a chunk end (at most from if there are none), and the
// truncation stamp for which that holds.
func (f *File) expected(ctx context.Context, index uint32, from, to int64) (end int64, truncations uint64, err error) {
	f.mu.Lock()
	own, truncations := min(f.unreported[index].end, to), f.truncations
	f.mu.Unlock()
	r := f.span(index, from, to)
	a, err := f.c.Ask(ctx, &wire.Query{Inode: f.id, Range: &r})
	if errors.Is(err, fs.ErrNotExist) {
		return 0, 0, ErrRemoved
	}
	if err == nil && !a.Mapped {
		err = f.probe(ctx, a.Attr.Length)
	}
	if err != nil {
		return 0, 0, err
	}
	if a.Attr.Truncations != truncations {
		f.Observe(a.Attr)
		own = 0
	}
	return max(a.WrittenTo-r.Start+from, own), a.Attr.Truncations, nil
}

// WrittenEnd returns where the reported writes in a range end, or 0 if it has none.
func (f *File) WrittenEnd(ctx context.Context, r namespace.Range) (int64, error) {
	a, err := f.c.Ask(ctx, &wire.Query{Inode: f.id, Range: &r})
	if err != nil {
		return 0, err
	}
	return a.WrittenTo, nil
}

// probe checks a file from an earlier version whose written ranges are not recorded yet. However sparse, such a file
// has its first or its last chunk, unless its data is lost.
func (f *File) probe(ctx context.Context, length int64) error {
	if length == 0 {
		return nil
	}
	for _, index := range []int64{(length - 1) / f.ChunkBytes(), 0} {
		if _, v, err := f.c.read(ctx, f, uint32(index), 0, nil, 0); v != (chain.Version{}) || err != nil {
			return err
		}
	}
	return ErrMissing
}

// resolveShort handles a chunk that is shorter than to. It calls retry with the length that the chunk must have, until
// that is met. It returns ErrMissing if the chunk stays too short and no truncation explains it.
func (f *File) resolveShort(ctx context.Context, index uint32, from, to int64, retry func(want int64) (met bool, err error)) error {
	for tried, before := false, uint64(0); ; tried = true {
		want, truncations, err := f.expected(ctx, index, from, to)
		if err != nil {
			return err
		}
		if tried && truncations == before {
			return ErrMissing
		}
		if met, err := retry(want); met || err != nil {
			return err
		}
		before = truncations
	}
}

// Read fills p from a chunk, with zeros where nothing has been written.
func (f *File) Read(ctx context.Context, index uint32, off int64, p []byte) error {
	if len(p) > 0 && len(p) <= combineBytes && !f.Reported().Inline {
		return f.c.readCombined(ctx, f, index, off, p)
	}
	return f.readAlone(ctx, index, off, p, 0)
}

// ReadVersion is Read that returns the version of the chunk, or zero if it has not supplied all of p. Equal versions
// have equal data, so a read of no bytes tells whether an earlier one is still current.
func (f *File) ReadVersion(ctx context.Context, index uint32, off int64, p []byte) (chain.Version, error) {
	if !f.Reported().Inline {
		if n, version, err := f.c.read(ctx, f, index, off, p, 0); err != nil || n == len(p) {
			return version, err
		}
	}
	return chain.Version{}, f.Read(ctx, index, off, p)
}

// readAlone is Read with requests of its own. It tries suspect, unless that is 0, after the other replicas.
func (f *File) readAlone(ctx context.Context, index uint32, off int64, p []byte, suspect topology.TargetID) error {
	if done, err := f.readInline(ctx, index, off, p); done {
		return err
	}
	n, _, err := f.c.read(ctx, f, index, off, p, suspect)
	if err != nil || n == len(p) {
		return err
	}
	from := off + int64(n)
	err = f.resolveShort(ctx, index, from, off+int64(len(p)), func(want int64) (met bool, err error) {
		if want <= from {
			return true, nil
		}
		n, _, err = f.c.read(ctx, f, index, off, p, 0) // lost, or written since the first attempt
		return off+int64(n) >= want, err
	})
	clear(p[n:])
	return err
}

// Write changes a chunk, durably. Others see a greater length after [File.Sync].
func (f *File) Write(ctx context.Context, index uint32, change chain.Change) error {
	end, err := f.write(ctx, index, change)
	if err != nil {
		return err
	}
	if f.Buffered().Complete(end); f.buffered.Load() && end > f.Reported().Length { // it would not be measured after a crash
		return f.Sync(ctx, nil)
	}
	return nil
}

// write applies a change to a chunk, and returns the file offset at which it ends.
func (f *File) write(ctx context.Context, index uint32, change chain.Change) (int64, error) {
	if err := f.unshare(ctx); err != nil {
		return 0, err
	}
	leave, err := f.enter(ctx)
	if err != nil {
		return 0, err
	}
	defer leave()
	last := change.Last()
	end := last.Offset + int64(last.Length)
	var w *wire.WriteRequest
	covers := end == f.ChunkBytes() || f.span(index, 0, end).End >= f.Reported().Length
	if last.Offset > 0 || !covers {
		err = f.refuseOverwritten(ctx, index)
	}
	if err == nil {
		err = f.leaveInline(ctx)
	}
	if err == nil {
		w, err = f.prepare(index, change, end)
	}
	if err == nil {
		err = f.c.write(ctx, f, index, w)
	}
	if errors.Is(err, errShort) {
		err = f.resolveShort(ctx, index, 0, last.Offset, func(want int64) (bool, error) {
			again := *w
			again.MinLength = want
			if err := f.c.write(ctx, f, index, &again); !errors.Is(err, errShort) {
				return true, err
			}
			return false, nil
		})
	}
	if errors.Is(err, ErrRemoved) { // a file exists for as long as its writer's session
		return 0, ErrSession
	}
	if err == nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.addLocked(index, end)
	}
	return f.span(index, 0, end).End, err
}

// refuseOverwritten precedes a change that keeps part of a chunk. The new version would hide that this part was written
// after a restored backup.
func (f *File) refuseOverwritten(ctx context.Context, index uint32) error {
	restores, a := f.c.router.Restores(), f.Reported()
	if len(restores) == 0 || a.Inline || f.span(index, 0, 0).Start >= a.Length ||
		uint64(a.DataID()) > restores[len(restores)-1].Epoch<<namespace.EpochShift {
		return nil
	}
	_, _, err := f.c.read(ctx, f, index, 0, nil, 0)
	return err
}

// prepare builds the request for a write that ends at offset end of its chunk. Storage pads a chunk with zeros up to a
// write, which must not hide lost data, so the request carries the chunk's minimum length.
func (f *File) prepare(index uint32, change chain.Change, end int64) (*wire.WriteRequest, error) {
	w := &wire.WriteRequest{Chunk: wire.ChunkID(f.dataID(), index), Change: change, MinLength: change.Last().Offset}
	if f.locks.Lost() {
		return nil, ErrSession
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.span(index, 0, end)
	if r.Start >= f.attr.Length {
		w.MinLength = min(w.MinLength, f.unreported[index].end)
	}
	w.Truncations, f.attemptedEnd = f.truncations, max(f.attemptedEnd, r.End)
	return w, nil
}

// markUncertain records that a write was abandoned: it may have been applied, or may still be.
func (f *File) markUncertain() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.uncertain, f.uncertainUntil = true, time.Now().Add(longestLease)
}

func (f *File) addLocked(index uint32, end int64) {
	if f.unreported == nil {
		f.unreported = make(map[uint32]extent)
	}
	f.writes++
	f.unreported[index] = extent{max(f.unreported[index].end, end), f.writes}
	f.end = max(f.end, f.span(index, 0, end).End)
}
