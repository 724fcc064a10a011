package filecache

import (
	"context"
	"io"
	"log/slog"
	"runtime"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/buffer"
)

// Pool is the memory of a client's [Buffer] values. Reads and writes share one budget. When that is used up, each
// Buffer may still have ownDirty and ownAhead, so none waits for another, and no timer has to take memory back.
type Pool struct{ c *Cache }

// NewPool returns a pool with a budget in bytes.
func NewPool(c *client.Client, budget int64) Pool {
	cache := newCache(c, Config{Dirty: budget, Ahead: budget, Logger: slog.New(slog.DiscardHandler)})
	cache.pooled, cache.ahead = true, cache.dirty
	return Pool{cache}
}

// Used returns the bytes that count against the budget.
func (p Pool) Used() int64 { return p.c.Dirty() }

// Buffer is write-back and read-ahead for a file with a single user, who opens, locks and closes it. It shares no data
// with other opens of the inode, and writes no inline data. After a write-back has failed, every write, Flush and Sync
// returns an error.
//
// Attr, Flush and Invalidate may be called concurrently, the other methods may not.
type Buffer struct {
	f        *file
	unsynced int64   // bytes written since the last Sync
	stream   *stream // nil before the first Peek
	piece    piece
}

// piece is the part of a block that Peek returns data from.
type piece struct {
	view  View
	own   []byte // has the data, unless they were read ahead
	off   int64
	edits [2]uint64 // file.edits and Attr.Edits before it was read
}

// NewBuffer returns a buffer for a file.
func (p Pool) NewBuffer(core *client.File) *Buffer { return &Buffer{f: newFile(p.c, core, false)} }

// SetContext makes ctx govern the reads and writes, including those in the background. It must precede them.
func (b *Buffer) SetContext(ctx context.Context) { b.f.ctx = ctx }

// Attr returns the latest attributes, with the length that buffered writes give the file.
func (b *Buffer) Attr() namespace.Attr { return b.f.placed() }

// Peek returns some of the data at an offset, or io.EOF. They are valid until the next call of Peek, Drop or a write.
func (b *Buffer) Peek(off int64) ([]byte, error) {
	for p := &b.piece; ; {
		if parts := p.view.Parts; len(parts) > 0 && b.f.current(p.edits) {
			if in := off - p.off; in >= 0 && in < int64(len(parts[0])) {
				return parts[0][in:], nil
			}
		}
		if err := b.load(off); err != nil {
			return nil, err
		}
	}
}

// load replaces the piece with the data from an offset to the end of its block.
func (b *Buffer) load(off int64) error {
	b.piece.release()
	if err := b.Flush(); err != nil {
		return err
	}
	edits, a := b.f.edits.Load(), b.Attr()
	if off >= a.Length {
		return io.EOF
	}
	if b.stream == nil {
		b.stream = &stream{f: b.f}
		runtime.AddCleanup(b, (*stream).drop, b.stream) // the file may never be closed
	}
	own := buffer.Get(int(min(blockBytes-off%blockBytes, a.Length-off)))
	view, err := b.stream.read(b.f.ctx, own, off, &a)
	if err != nil {
		b.Drop()
		return err
	}
	if len(view.blocks) > 0 {
		buffer.Put(own)
		own = nil
	}
	b.piece = piece{view, own, off, [2]uint64{edits, a.Edits}}
	return nil
}

func (p *piece) release() {
	p.view.Release()
	buffer.Put(p.own)
	*p = piece{}
}

// Invalidate makes the next Peek read from the servers.
func (b *Buffer) Invalidate() { b.f.edits.Add(1) }

// Drop is Invalidate that also frees the data that were read.
func (b *Buffer) Drop() {
	b.Invalidate()
	b.piece.release()
	if b.stream != nil {
		b.stream.drop()
	}
}
