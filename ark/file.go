package ark

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/chain"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

// File is an open file.
type File struct {
	c      *Client
	name   string
	attr   namespace.Attr // as it was opened
	length atomic.Int64   // as this client knows it
	ctx    context.Context

	writes bool // the session has it open
	closed atomic.Bool
	edits  atomic.Uint64 // by WriteAt: what was read ahead may be old

	data extents
	in   reader
	out  writer
}

func (c *Client) file(name string, a namespace.Attr, writes bool) *File {
	f := &File{c: c, name: name, attr: a, ctx: c.ctx, writes: writes}
	f.length.Store(a.Length)
	f.in.f, f.out.f, f.data.c, f.data.attr = f, f, c, &f.attr
	return f
}

// Open opens a file for reading.
func (c *Client) Open(ctx context.Context, name string) (*File, error) {
	a, err := c.ask(ctx, &wire.Query{Path: clean(name)})
	if err == nil && a.Attr.Kind == namespace.Dir {
		err = is(namespace.IsDir)
	}
	if err != nil {
		return nil, pathError("open", name, err)
	}
	return c.file(name, a.Attr, false), nil
}

// Create makes an empty file for reading and writing, in place of one that is there. It has its name at once; see Put
// for another way.
func (c *Client) Create(ctx context.Context, name string, mode fs.FileMode) (*File, error) {
	return c.opened(ctx, "create", name, &wire.Command{Do: wire.Create, Mode: uint32(mode.Perm())})
}

// Edit opens a file that is there for reading and writing.
func (c *Client) Edit(ctx context.Context, name string) (*File, error) {
	return c.opened(ctx, "open", name, &wire.Command{Do: wire.Open})
}

func (c *Client) opened(ctx context.Context, op, name string, cmd *wire.Command) (*File, error) {
	cmd.Path = clean(name)
	d, err := c.do(ctx, cmd)
	if err != nil {
		return nil, pathError(op, name, err)
	}
	return c.file(name, d.Files[0], true), nil
}

// Name is the name that the file was opened by.
func (f *File) Name() string { return f.name }

// Stat describes the file as it was opened, with the length that this client knows.
func (f *File) Stat() (fs.FileInfo, error) {
	a := f.attr
	a.Length = f.length.Load()
	return info{path.Base(clean(f.name)), a}, nil
}

// readable and writable say whether the file can be used so.
func (f *File) readable() error {
	if f.closed.Load() {
		return pathError("read", f.name, fs.ErrClosed)
	}
	return nil
}

func (f *File) writable() error {
	switch {
	case f.closed.Load():
		return pathError("write", f.name, fs.ErrClosed)
	case !f.writes:
		return pathError("write", f.name, fs.ErrInvalid)
	}
	return nil
}

// longest is how long a file can be: chunks have numbers of 32 bits.
func (f *File) longest() int64 { return int64(f.attr.Layout.ChunkBytes) << 32 }

// piece is a part of a chunk.
type piece struct {
	index uint32
	off   int64 // in the chunk
	data  []byte
}

// pieces cuts what is at an offset of the file where its chunks end, and where a piece has so many bytes.
func (f *File) pieces(p []byte, off int64, most int) (all []piece) {
	size := int64(f.attr.Layout.ChunkBytes)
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
	want := int(max(0, min(int64(len(r.Data)), f.length.Load()-r.Offset)))
	r.N, r.Err = f.read(ctx, r.Data[:want], r.Offset)
	if r.Err != nil {
		return pathError("read", f.name, r.Err)
	}
	if want < len(r.Data) {
		r.Err = io.EOF
	}
	return nil
}

// read reads all of p, which the file has.
func (f *File) read(ctx context.Context, p []byte, off int64) (int, error) {
	if size := int64(f.attr.Layout.ChunkBytes); len(p) > 0 && len(p) <= pieceBytes && off/size == (off+int64(len(p))-1)/size {
		if err := f.data.read(ctx, uint32(off/size), off%size, p); err != nil {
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
			errs[i] = f.data.read(ctx, one.index, one.off, one.data)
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
	fits := func(r *Range) bool { return r.Offset >= 0 && r.Offset <= f.longest()-int64(len(r.Data)) }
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
			for _, p := range f.pieces(r.Data, r.Offset, int(f.attr.Layout.ChunkBytes)) {
				if err := f.data.write(ctx, p.index, chain.Change{Offset: p.off, Data: p.data}); err != nil {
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

// Sync waits until all that was written is on the disks of all copies, and tells the masters how long the file is.
func (f *File) Sync() error { return pathError("sync", f.name, f.tell(wire.Grow)) }

func (f *File) tell(op wire.Op) error {
	err := f.out.flush()
	if !f.writes {
		return err
	}
	if err != nil && op == wire.Grow {
		return err
	}
	d, told := f.data.report(f.ctx, op, f.out.known())
	if told == nil && len(d.Files) > 0 {
		f.reaches(d.Files[0].Length)
	}
	return errors.Join(err, told)
}

// Close is Sync, and ends the use of the file.
func (f *File) Close() error {
	if f.closed.Swap(true) {
		return pathError("close", f.name, fs.ErrClosed)
	}
	f.in.drop()
	if !f.writes {
		return nil
	}
	return pathError("close", f.name, f.tell(wire.Close))
}

// Read implements io.Reader. It reads ahead.
func (f *File) Read(p []byte) (int, error) {
	if err := f.readable(); err != nil {
		return 0, err
	}
	n, err := f.in.read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = pathError("read", f.name, err)
	}
	return n, err
}

// Write implements io.Writer: it writes where Read and Seek have come to. The data are on the disks after Sync or
// Close, which return the error if they can't be.
func (f *File) Write(p []byte) (int, error) {
	if err := f.writable(); err != nil {
		return 0, err
	}
	f.in.drop()
	n, err := f.out.write(p, f.in.at)
	f.in.at += int64(n)
	return n, pathError("write", f.name, err)
}

// ReadFrom implements io.ReaderFrom: it is Write with all that a reader has.
func (f *File) ReadFrom(r io.Reader) (int64, error) {
	if err := f.writable(); err != nil {
		return 0, err
	}
	f.in.drop()
	n, err := f.out.readFrom(r, f.in.at)
	f.in.at += n
	return n, pathError("write", f.name, err)
}

// WriteTo implements io.WriterTo: it writes all that is left to read.
func (f *File) WriteTo(w io.Writer) (n int64, err error) {
	if err := f.readable(); err != nil {
		return 0, err
	}
	for {
		data, err := f.in.next()
		if errors.Is(err, io.EOF) {
			return n, nil
		}
		if err != nil {
			return n, pathError("read", f.name, err)
		}
		k, err := w.Write(data)
		f.in.take(k)
		n += int64(k)
		if err != nil {
			return n, err
		}
	}
}

// Seek implements io.Seeker.
func (f *File) Seek(off int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		off += f.in.at
	case io.SeekEnd:
		off += f.length.Load()
	}
	if off < 0 {
		return f.in.at, pathError("seek", f.name, fs.ErrInvalid)
	}
	if off != f.in.at {
		f.in.drop()
		f.in.at = off
	}
	return off, nil
}
