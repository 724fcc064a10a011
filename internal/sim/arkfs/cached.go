package arkfs

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"os"

	"gopherwood/ark"
	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// handle is an open file of a workload: a directFile or a cachedFile.
type handle interface {
	io.ReaderAt
	io.WriterAt
	io.WriteCloser // Write appends
	Sync() error
	Truncate(size int64) error
	Lock(context.Context, ark.Lock) error
	TryLock(context.Context, ark.Lock) error
	Unlock(context.Context, ark.Lock) error
	length() int
}

// directFile is a file of package ark. Its WriteAt is durable.
type directFile struct{ *ark.File }

func (f directFile) length() int { return lengthOf(f.File) }

// cachedFile uses the write-back cache as a mount does. Its writes are durable only after Sync.
type cachedFile struct {
	h     *filecache.Handle
	ctx   context.Context
	owner uint64
}

func isCached(f handle) bool {
	_, ok := f.(*cachedFile)
	return ok
}

// openCached takes neither O_CREATE nor O_EXCL.
func (p *peer) openCached(path string, flag int) (handle, error) {
	a, err := p.core.Ask(p.ctx, &wire.Query{Path: path})
	if err != nil {
		return nil, err
	}
	f := &cachedFile{ctx: p.ctx, owner: p.owners.Add(1)}
	f.h, err = p.cache.Open(p.ctx, a.Attr.ID, filecache.Access{Writes: flag&(os.O_WRONLY|os.O_RDWR) != 0, Appends: flag&os.O_APPEND != 0})
	if err == nil && flag&os.O_TRUNC != 0 {
		err = f.Truncate(0)
	}
	return f, err
}

func (f *cachedFile) length() int { return int(f.h.Attr().Length) }

// ReadAt implements handle.
func (f *cachedFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.h.Read(f.ctx, p, off)
	if n < len(p) {
		err = cmp.Or(err, io.EOF)
	}
	return n, err
}

// WriteAt implements handle.
func (f *cachedFile) WriteAt(p []byte, off int64) (int, error) {
	return len(p), f.h.Write(f.ctx, p, off)
}

// Write implements handle.
func (f *cachedFile) Write(p []byte) (int, error) { return len(p), f.h.Append(f.ctx, p) }

// Sync implements handle.
func (f *cachedFile) Sync() error { return f.h.Sync(f.ctx) }

// Truncate implements handle.
func (f *cachedFile) Truncate(size int64) error { return f.h.Truncate(f.ctx, size, nil) }

// Close implements handle.
func (f *cachedFile) Close() error {
	defer f.h.Close()
	return f.Sync()
}

// TryLock implements handle.
func (f *cachedFile) TryLock(ctx context.Context, l ark.Lock) error {
	return f.h.Lock(ctx, f.lockOf(l))
}

// Lock implements handle.
func (f *cachedFile) Lock(ctx context.Context, l ark.Lock) error {
	for {
		if err := f.TryLock(ctx, l); !errors.Is(err, ark.ErrLocked) {
			return err
		}
		if err := f.h.AwaitLock(ctx, f.lockOf(l), nil); err != nil {
			return err
		}
	}
}

// Unlock implements handle.
func (f *cachedFile) Unlock(ctx context.Context, l ark.Lock) error {
	return f.h.Unlock(ctx, f.lockOf(l))
}

func (f *cachedFile) lockOf(l ark.Lock) namespace.Lock {
	want := namespace.Lock{Flock: l.Flock, Owner: f.owner, Start: l.Offset, End: l.Offset + l.Length, Mode: namespace.Exclusive}
	if l.Length == 0 {
		want.End = math.MaxInt64
	}
	if l.Shared {
		want.Mode = namespace.Shared
	}
	return want
}
