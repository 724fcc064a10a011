package ark

import (
	"context"
	"io"
	"io/fs"
	"path"
	"runtime"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/chain"
	"gopherwood/internal/ark/client"
)

// File is an open file.
type File struct {
	c       *Client
	name    string
	core    *client.File
	length  atomic.Int64  // as this client knows it, with what Write has not sent yet
	cuts    atomic.Uint64 // the truncation that length is after
	ctx     context.Context
	access  access
	owner   uint64          // of its locks
	cleanup runtime.Cleanup // releases a reader that nobody has closed

	closed atomic.Bool
	edits  atomic.Uint64 // by WriteAt: what was read ahead may be old

	in  reader
	out writer
}

// access is how a file was opened.
type access struct{ reads, writes, appends bool }

var readOnly, readWrite = access{reads: true}, access{reads: true, writes: true}

func (c *Client) file(name string, core *client.File, how access) *File {
	f := &File{c: c, name: name, core: core, ctx: c.ctx, access: how, owner: c.owners.Add(1)}
	a := core.Attr()
	f.length.Store(a.Length)
	f.cuts.Store(a.Cuts)
	f.in.f, f.out.f = f, f
	if !how.writes {
		f.cleanup = runtime.AddCleanup(f, (*client.File).Unpin, core)
	}
	return f
}

// Name is the name that the file was opened by.
func (f *File) Name() string { return f.name }

// Stat describes the file as it was last seen, with the length that this client knows.
func (f *File) Stat() (fs.FileInfo, error) {
	a := f.core.Attr()
	a.Length = f.length.Load()
	return info{path.Base(clean(f.name)), a}, nil
}

// readable and writable say whether the file can be used so.
func (f *File) readable() error { return f.allowed("read", f.access.reads) }
func (f *File) writable() error { return f.allowed("write", f.access.writes) }

func (f *File) allowed(op string, opened bool) error {
	err := f.usable()
	if err == nil && !opened {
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

// longest is how long a file can be: chunks have numbers of 32 bits.
func (f *File) longest() int64 { return f.core.ChunkBytes() << 32 }

// piece is a part of a chunk.
type piece struct {
	index uint32
	off   int64 // in the chunk
	data  []byte
}

// pieces cuts what is at an offset of the file where its chunks end, and where a piece has so many bytes.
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

// Range is a part of a file, for batches: Data from Offset on. N is how many of its bytes have been read or written.
type Range struct {
	Offset int64
	Data   []byte
	N      int
	Err    error // io.EOF if the file ends before
}

// check refuses ranges that can't be, before anything is done with the others.
func (f *File) check(op string, ranges []Range, can func(r *Range) bool) error {
	for i := range ranges {
		if r := &ranges[i]; !can(r) {
			r.Err = pathError(op, f.name, fs.ErrInvalid)
			return r.Err
		}
	}
	return nil
}

// ReadRanges reads several ranges at a time, and returns the first error that is not io.EOF.
func (f *File) ReadRanges(ctx context.Context, ranges []Range) error {
	if err := f.settle(ranges); err != nil {
		return err
	}
	var g errgroup.Group
	g.SetLimit(4 * atOnce)
	for i := range ranges {
		g.Go(func() error { return f.readRange(ctx, &ranges[i]) })
	}
	return g.Wait()
}

// settle refuses ranges that can't be read, and has what Write was given written, so that it can be.
func (f *File) settle(ranges []Range) error {
	if err := f.readable(); err != nil {
		return err
	}
	if err := f.check("read", ranges, func(r *Range) bool { return r.Offset >= 0 }); err != nil {
		return err
	}
	if f.out.busy() {
		return pathError("write", f.name, f.out.flush())
	}
	return nil
}

// readRange reads a range, and returns its error but for io.EOF.
func (f *File) readRange(ctx context.Context, r *Range) error {
	cuts := f.cuts.Load()
	want := int(max(0, min(int64(len(r.Data)), f.length.Load()-r.Offset)))
	r.N, r.Err = f.read(ctx, r.Data[:want], r.Offset)
	if r.Err != nil {
		return pathError("read", f.name, r.Err)
	}
	if f.truncated() || f.cuts.Load() != cuts { // a concurrent read may have noticed first
		return f.readRange(ctx, r)
	}
	if want < len(r.Data) {
		r.Err = io.EOF
	}
	return nil
}

// truncated reports whether a read has found that another client has truncated the file, and takes over the new length:
// what is beyond it is not a hole.
func (f *File) truncated() bool {
	a := f.core.Attr()
	if a.Cuts == f.cuts.Load() {
		return false
	}
	f.length.Store(a.Length)
	f.reaches(f.core.Attr().Length) // of a WriteAt meanwhile
	f.cuts.Store(a.Cuts)
	f.edits.Add(1)
	return true
}

// read reads all of p, which the file has.
func (f *File) read(ctx context.Context, p []byte, off int64) (int, error) {
	if size := f.core.ChunkBytes(); len(p) > 0 && len(p) <= pieceBytes && off/size == (off+int64(len(p))-1)/size {
		if err := f.core.Read(ctx, uint32(off/size), off%size, p); err != nil {
			return 0, err
		}
		return len(p), nil
	}
	all := f.pieces(p, off, pieceBytes)
	errs := make([]error, len(all))
	var g errgroup.Group
	g.SetLimit(atOnce)
	for i, one := range all {
		g.Go(func() error {
			errs[i] = f.core.Read(ctx, one.index, one.off, one.data)
			return nil
		})
	}
	_ = g.Wait() // errs has them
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
	if err := f.settle(one); err != nil {
		return 0, err
	}
	if err := f.readRange(f.ctx, &one[0]); err != nil {
		return one[0].N, err
	}
	return one[0].N, one[0].Err
}

// WriteRanges writes several ranges at a time. Those without an error are on the disks of all copies.
func (f *File) WriteRanges(ctx context.Context, ranges []Range) error {
	if err := f.writable(); err != nil {
		return err
	}
	fits := func(r *Range) bool {
		return !f.access.appends && r.Offset >= 0 && r.Offset <= f.longest()-int64(len(r.Data))
	}
	if err := f.check("write", ranges, fits); err != nil {
		return err
	}
	if err := f.out.flush(); err != nil {
		return pathError("write", f.name, err)
	}
	defer f.edits.Add(1)
	var g errgroup.Group
	g.SetLimit(atOnce)
	for i := range ranges {
		r := &ranges[i]
		g.Go(func() error {
			for _, p := range f.pieces(r.Data, r.Offset, int(f.core.ChunkBytes())) {
				if err := f.core.Write(ctx, p.index, chain.Change{Offset: p.off, Data: p.data}); err != nil {
					r.Err = err
					return pathError("write", f.name, err)
				}
				r.N += len(p.data)
				f.reaches(r.Offset + int64(r.N))
			}
			return nil
		})
	}
	return g.Wait()
}

// reaches notes that the file is at least so long.
func (f *File) reaches(end int64) {
	for old := f.length.Load(); end > old && !f.length.CompareAndSwap(old, end); old = f.length.Load() {
	}
}

// WriteAt implements io.WriterAt. The data are on the disks of all copies when it returns; others see them in a longer
// file after Sync.
func (f *File) WriteAt(p []byte, off int64) (int, error) {
	one := []Range{{Offset: off, Data: p}}
	err := f.WriteRanges(f.ctx, one)
	return one[0].N, err
}
