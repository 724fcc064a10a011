package client

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// A small file may have its data in the metadata; see namespace.Inline. That is only a faster first attempt: any file can be
// written through its chunks, once the metadata servers have moved the data there.

// inlineData is a file's inline data as of a value of Attr.Edits.
type inlineData struct {
	edits uint64
	data  []byte
}

// Preload keeps the inline data that a query with Data has returned for the file, if any.
func (f *File) Preload(r *wire.QueryResult) {
	if len(r.Data) > 0 {
		f.inline.Store(&inlineData{r.Attr.Edits, r.Data})
	}
}

// loaded returns the inline data for a value of Attr.Edits; nil unless they are in memory.
func (f *File) loaded(edits uint64) []byte {
	if have := f.inline.Load(); have != nil && have.edits == edits {
		return have.data
	}
	return nil
}

// readInline is Read for a file that has inline data. It returns false for any other.
func (f *File) readInline(ctx context.Context, index uint32, off int64, p []byte) (done bool, err error) {
	a := f.Reported()
	if !a.Inline {
		return false, nil
	}
	data := f.loaded(a.Edits)
	for ask := f.c.Ask; data == nil; ask = f.c.askAlone { // a batch may omit the data
		r, err := ask(ctx, &wire.Query{Inode: f.id, Data: true, POSIX: true})
		if errors.Is(err, ErrStale) {
			return true, ErrRemoved
		} else if err != nil {
			return true, err
		}
		if f.Observe(r.Attr); !r.Attr.Inline {
			return false, nil
		}
		f.Preload(r)
		data = r.Data
	}
	n := 0
	if index == 0 && off < int64(len(data)) {
		n = copy(p, data[off:])
	}
	clear(p[n:])
	f.c.identity.read.Add(int64(n))
	return true, nil
}

// MoveInline has the metadata servers move a file's inline data to its first chunk, if it has any. They do that for
// every query about a range.
func (c *Client) MoveInline(ctx context.Context, id namespace.Inode) (*wire.QueryResult, error) {
	return c.Ask(ctx, &wire.Query{Inode: id, Range: &namespace.Range{}})
}

// leaveInline is MoveInline for a file that is known to need it.
func (f *File) leaveInline(ctx context.Context) error {
	if !f.Reported().Inline {
		return nil
	}
	r, err := f.c.MoveInline(ctx, f.id)
	switch {
	case errors.Is(err, ErrStale):
		return ErrRemoved
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w: %w", ErrUnknown, err)
	case err == nil:
		f.Observe(r.Attr)
	}
	return err
}

// WriteInline is Write to the first chunk and [File.Sync] in one command, with set applied. It returns false if the file's data
// have to be in chunks. After an error the caller must call Discard before it writes again.
func (b Buffered) WriteInline(
	ctx context.Context, change chain.Change, set *namespace.Update, flags wire.Flags,
) (done bool, err error) {
	f := b.f
	if err := f.unshare(ctx); err != nil {
		return false, err
	}
	if !f.fitsInline(&change) || flags&wire.AtEnd != 0 && f.c.Level() < topology.LevelLeases {
		return false, nil
	}
	if err := f.gate.Acquire(ctx, exclusiveWeight); err != nil { // no chunk is being written
		return false, err
	}
	defer f.gate.Release(exclusiveWeight)
	if err := f.catchUp(ctx); err != nil || !f.fitsInline(&change) {
		return false, err
	}
	s := f.writer.Load()
	switch {
	case s == nil:
		return false, fs.ErrClosed
	case f.locks.Lost():
		return false, ErrSession
	}
	f.mu.Lock()
	cmd := &wire.Command{Op: wire.OpWriteInline, Inode: f.id, Truncations: f.truncations, Set: set, Flags: flags}
	f.mu.Unlock()
	cmd.Written, cmd.Data = rangesOf(&change), change.Data
	d, err := f.c.doInSession(ctx, s, cmd)
	if errors.Is(err, namespace.NotInline) || errors.Is(err, namespace.Behind) {
		f.Observe(d.Files[0])
		return false, nil
	}
	if err == nil {
		f.c.identity.written.Add(int64(len(cmd.Data)))
		f.mu.Lock()
		defer f.mu.Unlock()
		f.observeOwnLocked(d)
	}
	return err == nil, err
}

// fitsInline reports whether the metadata servers will probably accept a change, and this File has written no chunk since its last
// report.
func (f *File) fitsInline(change *chain.Change) bool {
	last, cluster := change.Last(), f.c.Cluster()
	f.mu.Lock()
	defer f.mu.Unlock()
	limit := min(f.attr.InlineLimit(), cluster.InlineLimit())
	return limit > 0 && f.attr.MayWriteInline() && last.Offset+int64(last.Length) <= limit &&
		len(f.unreported) == 0 && !f.uncertain
}

func rangesOf(change *chain.Change) (ranges []namespace.Range) {
	pieces := change.Pieces
	if len(pieces) == 0 {
		pieces = []chain.Piece{change.Last()}
	}
	for _, p := range pieces {
		ranges = append(ranges, namespace.Range{Start: p.Offset, End: p.Offset + int64(p.Length)})
	}
	return ranges
}
