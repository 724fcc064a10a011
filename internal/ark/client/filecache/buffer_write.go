package filecache

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/platform/buffer"
)

// Write writes at an offset, and returns the number of bytes that it has accepted. They are durable after Flush.
func (b *Buffer) Write(p []byte, off int64) (n int, err error) {
	if err := b.f.core.Admit(b.f.ctx, off+int64(len(p)), b.Sync); err != nil {
		return 0, err
	}
	for size := b.f.core.ChunkBytes(); n < len(p); {
		at := off + int64(n)
		part := p[n:][:min(int64(len(p)-n), size-at%size)]
		if err := b.write(part, at, b.f.dirty.putLocked); err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}

// WriteFrom is Write for the data from r, until EOF. A read that fills most of a chunk is not copied.
func (b *Buffer) WriteFrom(r io.Reader, off int64) (n int64, err error) {
	size := b.f.core.ChunkBytes()
	space := buffer.Get(int(size))
	defer func() { buffer.Put(space) }()
	put := func(p []byte, at int64) {
		if int64(len(p)) > size/2 && b.f.dirty.adoptLocked(p, at) {
			space = buffer.Get(int(size))
		}
		b.f.dirty.putLocked(p, at)
	}
	for err == nil {
		var read int
		at := off + n
		if read, err = r.Read(space[:size-at%size]); read == 0 {
			continue
		}
		if err := b.f.core.Admit(b.f.ctx, at+int64(read), b.Sync); err != nil {
			return n, err
		}
		if err := b.write(space[:read], at, put); err != nil {
			return n, err
		}
		n += int64(read)
	}
	if errors.Is(err, io.EOF) {
		return n, b.failure()
	}
	return n, err
}

// write calls put with the file locked, when there is room for p, which lies within one chunk.
func (b *Buffer) write(p []byte, off int64, put func(p []byte, off int64)) error {
	f := b.f
	if off >= f.core.ChunkBytes()<<32 {
		return fs.ErrInvalid
	}
	b.Drop()
	if err := b.prepare(off, int64(len(p))); err != nil {
		b.fail(err, off)
	}
	f.mu.Lock()
	err := f.failure
	if err == nil {
		put(p, off)
	}
	f.mu.Unlock()
	b.unsynced += int64(len(p))
	if err == nil && b.unsynced >= syncBytes && !f.core.IsTemp() {
		_ = b.Sync(f.ctx) // the next Sync retries, and returns any error
	}
	return err
}

// prepare waits for room. If the write may put a second chunk in flight, it first tells the metadata servers.
func (b *Buffer) prepare(off, n int64) error {
	f := b.f
	f.mu.Lock()
	parallel := (off+n)%f.core.ChunkBytes() == 0 || f.dirty.bytes > 0 && off != f.dirty.next
	failed := f.failure != nil
	f.mu.Unlock()
	if failed {
		return nil
	}
	if parallel {
		if err := f.core.Buffered().Begin(f.ctx); err != nil {
			return err
		}
	}
	return f.dirty.admit(f.ctx)
}

// Append writes at the end of the file, and returns the offset. It syncs, because other appenders wait until its range
// is reported.
func (b *Buffer) Append(p []byte) (off int64, n int, err error) {
	f := b.f
	if err := b.failure(); err != nil {
		return 0, 0, err
	}
	if err := f.core.Admit(f.ctx, b.Attr().Length+int64(len(p)), b.Sync); err != nil {
		return 0, 0, err
	}
	off, err = f.core.Buffered().Reserve(f.ctx, 0, int64(len(p)), func() error { return nil })
	if err == nil {
		n, err = b.Write(p, off)
		err = cmp.Or(err, b.Sync(f.ctx))
	}
	if errors.Is(err, client.ErrUnknown) { // it may hold a range
		b.fail(err, off)
	}
	return off, n, err
}

// Flush waits until all written data are durable. After a failure other than a timeout, it waits until the file has
// been truncated at the first lost byte.
func (b *Buffer) Flush() error {
	_ = b.f.flushAndComplete(context.Background()) // the writes end with the buffer's context
	err := b.failure()
	if err != nil && !errors.Is(err, client.ErrUnknown) {
		_ = b.f.awaitTrim(b.f.c.ctx) // otherwise closing the file trims it
	}
	return err
}

// Sync is Flush, and reports the length to the metadata servers.
func (b *Buffer) Sync(ctx context.Context) error {
	b.unsynced = 0
	if err := b.Flush(); err != nil {
		return err
	}
	return b.f.core.Sync(ctx, nil)
}

func (b *Buffer) failure() error {
	b.f.mu.Lock()
	defer b.f.mu.Unlock()
	return b.f.failure
}

// fail records that the data from an offset on are lost, unless a write-back has failed before.
func (b *Buffer) fail(err error, from int64) {
	b.f.mu.Lock()
	defer b.f.mu.Unlock()
	if b.f.failure == nil {
		b.f.failLocked(err, from)
	}
}
