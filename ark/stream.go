package ark

import (
	"errors"
	"io"
	"io/fs"
)

// Read implements io.Reader. It reads ahead.
func (f *File) Read(p []byte) (int, error) {
	if err := f.readable(); err != nil {
		return 0, err
	}
	if len(p) == 0 {
		return 0, nil
	}
	data, err := f.buffer.Peek(f.offset)
	n := copy(p, data)
	f.offset += int64(n)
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
	if f.access.appends && len(p) > 0 {
		at, n, err := f.buffer.Append(p)
		if n > 0 {
			f.offset = at + int64(n)
		}
		return n, pathError("write", f.name, err)
	}
	n, err := f.buffer.Write(p, f.offset)
	f.offset += int64(n)
	return n, pathError("write", f.name, err)
}

// ReadFrom implements io.ReaderFrom. It writes the data from r until EOF, as Write does.
func (f *File) ReadFrom(r io.Reader) (int64, error) {
	if err := f.writable(); err != nil {
		return 0, err
	}
	if f.access.appends {
		return io.CopyBuffer(struct{ io.Writer }{f}, struct{ io.Reader }{r}, make([]byte, pieceBytes))
	}
	n, err := f.buffer.WriteFrom(r, f.offset)
	f.offset += n
	return n, pathError("write", f.name, err)
}

// WriteTo implements io.WriterTo. It copies the file to w, from the current offset to the end.
func (f *File) WriteTo(w io.Writer) (n int64, err error) {
	if err := f.readable(); err != nil {
		return 0, err
	}
	for {
		data, err := f.buffer.Peek(f.offset)
		if errors.Is(err, io.EOF) {
			return n, nil
		}
		if err != nil {
			return n, pathError("read", f.name, err)
		}
		k, err := w.Write(data)
		f.offset += int64(k)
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
		off += f.offset
	case io.SeekEnd:
		off += f.buffer.Attr().Length
	}
	if off < 0 {
		return f.offset, pathError("seek", f.name, fs.ErrInvalid)
	}
	if off != f.offset {
		f.buffer.Drop()
		f.offset = off
	}
	return off, nil
}
