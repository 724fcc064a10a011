package ark

import (
	"cmp"
	"context"
	"io/fs"
	"path"
	"runtime"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/platform/concurrent"
)

// File is an open file.
type File struct {
	c       *Client
	name    string
	core    *client.File
	buffer  *filecache.Buffer
	ctx     context.Context
	access  uint32 // unixmode.Read and unixmode.Write, as it was opened
	appends bool
	owner   uint64          // of its locks
	cleanup runtime.Cleanup // releases a read-only file that was never closed

	closed atomic.Bool
	offset int64 // of Read, Write and Seek
}

const readWrite = unixmode.Read | unixmode.Write

func (c *Client) file(name string, core *client.File, access uint32) *File {
	f := &File{c: c, name: name, core: core, buffer: c.buffers.NewBuffer(core), ctx: c.ctx, access: access}
	f.owner = c.owners.Add(1)
	if !f.writes() {
		f.cleanup = runtime.AddCleanup(f, (*client.File).Unpin, core)
	}
	return f
}

// SetContext makes ctx govern the methods that take no context. Call it before the first read or write.
func (f *File) SetContext(ctx context.Context) {
	f.ctx = ctx
	f.buffer.SetContext(ctx)
}

// Name returns the name with which the file was opened.
func (f *File) Name() string { return f.name }

// Stat returns the file's last known attributes and length. It does not contact the servers; see [File.Refresh].
func (f *File) Stat() (fs.FileInfo, error) {
	return info{path.Base(clean(f.name)), f.buffer.Attr()}, nil
}

// readable and writable return an error unless the file is open for that kind of access.
func (f *File) readable() error { return f.allowed("read", unixmode.Read) }
func (f *File) writable() error { return f.allowed("write", unixmode.Write) }

func (f *File) writes() bool { return f.access&unixmode.Write != 0 }

func (f *File) allowed(op string, need uint32) error {
	err := f.usable()
	if err == nil && f.access&need == 0 {
		err = fs.ErrInvalid
	}
	return pathError(op, f.name, err)
}

func (f *File) usable() error {
	switch {
	case f.closed.Load():
		return fs.ErrClosed
	case f.core.Locks().Lost():
		return ErrSession
	}
	return nil
}

// maxLength returns the maximum file length. Chunk indexes have 32 bits.
func (f *File) maxLength() int64 { return f.core.ChunkBytes() << 32 }

// piece is a part of a chunk.
type piece struct {
	index uint32
	off   int64 // in the chunk
	data  []byte
}

// pieces splits p, located at file offset off, at chunk boundaries and into pieces of limited size.
func (f *File) pieces(p []byte, off int64, most int) (all []piece) {
	size := f.core.ChunkBytes()
	for len(p) > 0 {
		in := off % size
		n := int(min(int64(len(p)), size-in, int64(most)))
		all = append(all, piece{uint32(off / size), in, p[:n]})
		p, off = p[n:], off+int64(n)
	}
	return all
}

// Range is one read or write in a batch: Data, at Offset in the file. The call sets N, the number of bytes transferred,
// and Err.
type Range struct {
	Offset int64
	Data   []byte
	N      int
	Err    error // io.EOF if the file ends before the range does
}

// check validates all ranges before any I/O starts.
func (f *File) check(op string, ranges []Range, can func(r *Range) bool) error {
	for i := range ranges {
		if r := &ranges[i]; !can(r) {
			r.Err = pathError(op, f.name, fs.ErrInvalid)
			return r.Err
		}
	}
	return nil
}

// ReadRanges reads several ranges, with one request to each server for each 4 MiB. It returns the first error other than
// io.EOF.
func (f *File) ReadRanges(ctx context.Context, ranges []Range) error {
	if err := f.prepareRead(ranges); err != nil {
		return err
	}
	reads := convert(ranges, func(r Range) client.Range {
		return client.Range{File: f.core, Offset: r.Offset, Data: r.Data}
	})
	f.c.core.ReadRanges(ctx, reads)
	var failed error
	for i, read := range reads {
		ranges[i].finish(read.N, read.Err)
		failed = cmp.Or(failed, read.Err)
	}
	return pathError("read", f.name, failed)
}

// prepareRead validates the ranges, and flushes buffered writes so that the read sees them.
func (f *File) prepareRead(ranges []Range) error {
	if err := f.readable(); err != nil {
		return err
	}
	if err := f.check("read", ranges, func(r *Range) bool { return r.Offset >= 0 }); err != nil {
		return err
	}
	if f.writes() {
		return pathError("write", f.name, f.buffer.Flush())
	}
	return nil
}

// readRange reads a range. It returns any error except io.EOF.
func (f *File) readRange(ctx context.Context, r *Range) error {
	a := f.buffer.Attr()
	n, err := f.read(ctx, r.Data[:max(0, min(int64(len(r.Data)), a.Length-r.Offset))], r.Offset)
	if err == nil && f.core.Attr().Truncations != a.Truncations { // the removed part was read as a hole
		return f.readRange(ctx, r)
	}
	r.finish(n, err)
	return pathError("read", f.name, err)
}

// read fills p, which must lie within the file.
func (f *File) read(ctx context.Context, p []byte, off int64) (int, error) {
	if size := f.core.ChunkBytes(); len(p) > 0 && len(p) <= pieceBytes && off/size == (off+int64(len(p))-1)/size {
		if err := f.core.Read(ctx, uint32(off/size), off%size, p); err != nil {
			return 0, err
		}
		return len(p), nil
	}
	all := f.pieces(p, off, pieceBytes)
	errs := make([]error, len(all))
	concurrent.Each(len(all), f.c.core.Parallelism(), func(i int) {
		errs[i] = f.core.Read(ctx, all[i].index, all[i].off, all[i].data)
	})
	n := 0
	for i, err := range errs {
		if err != nil {
			return n, err
		}
		n += len(all[i].data)
	}
	return n, nil
}

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(p []byte, off int64) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	one := []Range{{Offset: off, Data: p}}
	if err := f.prepareRead(one); err != nil {
		return 0, err
	}
	if err := f.readRange(f.ctx, &one[0]); err != nil {
		return one[0].N, err
	}
	return one[0].N, one[0].Err
}

// WriteRanges writes several ranges concurrently. When it returns, each range without an error is durable on all
// replicas.
func (f *File) WriteRanges(ctx context.Context, ranges []Range) error {
	if err := f.writable(); err != nil {
		return err
	}
	fits := func(r *Range) bool {
		return !f.appends && r.Offset >= 0 && r.Offset <= f.maxLength()-int64(len(r.Data))
	}
	if err := f.check("write", ranges, fits); err != nil {
		return err
	}
	if err := f.buffer.Flush(); err != nil {
		return pathError("write", f.name, err)
	}
	for i := range ranges {
		if r := &ranges[i]; len(r.Data) > 0 {
			if r.Err = f.core.Admit(ctx, r.Offset+int64(len(r.Data)), func(ctx context.Context) error { return f.core.Sync(ctx, nil) }); r.Err != nil {
				return pathError("write", f.name, r.Err)
			}
		}
	}
	defer f.buffer.Invalidate()
	var g errgroup.Group
	g.SetLimit(f.c.core.Parallelism())
	for i := range ranges {
		r := &ranges[i]
		g.Go(func() error {
			for _, p := range f.pieces(r.Data, r.Offset, int(f.core.ChunkBytes())) {
				if err := f.core.Write(ctx, p.index, chain.Change{Offset: p.off, Data: p.data}); err != nil {
					r.Err = err
					return pathError("write", f.name, err)
				}
				r.N += len(p.data)
			}
			return nil
		})
	}
	return g.Wait()
}

// WriteAt implements io.WriterAt. When it returns, the data is durable on all replicas. If the write extends the file,
// other clients see the new length after Sync.
func (f *File) WriteAt(p []byte, off int64) (int, error) {
	one := []Range{{Offset: off, Data: p}}
	err := f.WriteRanges(f.ctx, one)
	return one[0].N, err
}
