package ark

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
)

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

// Write implements io.Writer. It writes at the offset that it shares with Read and Seek. Writes are buffered: the data
// is durable only after Sync or Close, which also return any write error.
func (f *File) Write(p []byte) (int, error) {
	if err := f.writable(); err != nil {
		return 0, err
	}
	if f.in.drop(); f.access.appends && len(p) > 0 {
		n, err := f.append(p)
		return n, pathError("write", f.name, err)
	}
	n, err := f.out.write(p, f.in.at)
	f.in.at += int64(n)
	return n, pathError("write", f.name, err)
}

// append writes at the end of the file. It does not buffer, because other appenders wait until its range is reported.
func (f *File) append(p []byte) (int, error) {
	if err := f.out.failed(); err != nil {
		return 0, err
	}
	if err := f.core.Admit(f.ctx, f.core.Attr().Length+int64(len(p)), f.sync); err != nil {
		return 0, err
	}
	var at int64
	n, err := 0, f.trackChanges(func() (err error) {
		at, err = f.core.Buffered().Reserve(f.ctx, 0, int64(len(p)), func() error { return nil })
		return err
	})
	if err == nil {
		n, err = f.out.write(p, at)
		f.in.at, err = at+int64(n), cmp.Or(err, f.sync(f.ctx))
	}
	if errors.Is(err, ErrUnknown) { // it may hold a range
		f.out.fail(err, at)
		err = f.out.flush()
	}
	return n, err
}

// ReadFrom implements io.ReaderFrom. It writes the data from r until EOF, as Write does.
func (f *File) ReadFrom(r io.Reader) (int64, error) {
	if err := f.writable(); err != nil {
		return 0, err
	}
	if f.access.appends {
		return io.CopyBuffer(struct{ io.Writer }{f}, struct{ io.Reader }{r}, make([]byte, pieceBytes))
	}
	f.in.drop()
	n, err := f.out.readFrom(r, f.in.at)
	f.in.at += n
	return n, pathError("write", f.name, err)
}

// WriteTo implements io.WriterTo. It copies the file to w, from the current offset to the end.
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
		f.in.consume(k)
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
