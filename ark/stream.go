package ark

import (
	"cmp"
	"context"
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
	if f.appends && len(p) > 0 {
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
	if f.appends {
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

// Sync waits until all written data is durable on all replicas, and reports the file's length to the metadata servers.
func (f *File) Sync() error {
	if !f.writes() {
		return nil
	}
	return pathError("sync", f.name, f.buffer.Sync(f.ctx))
}

// Refresh makes visible the data and the length that other clients have synced since the file was opened.
func (f *File) Refresh(ctx context.Context) error {
	err := cmp.Or(f.usable(), f.buffer.Flush())
	if err == nil {
		err = f.core.Refresh(ctx)
		f.buffer.Invalidate()
	}
	return pathError("stat", f.name, err)
}

// Truncate changes the size of the file. Extending the file adds a hole at its end. The offset does not change.
func (f *File) Truncate(size int64) error {
	if err := f.writable(); err != nil {
		return err
	}
	err := f.buffer.Flush()
	if err == nil {
		err = truncate(f.ctx, f.core, size)
		f.buffer.Drop()
	}
	return pathError("truncate", f.name, err)
}

// Close syncs the file, releases its locks, and closes it.
func (f *File) Close() error {
	if f.closed.Swap(true) {
		return pathError("close", f.name, fs.ErrClosed)
	}
	f.cleanup.Stop()
	f.buffer.Drop()
	err := f.buffer.Flush()
	if f.writes() {
		err = cmp.Or(err, f.core.Close(f.ctx))
	}
	f.core.Release()
	return pathError("close", f.name, errors.Join(err, f.core.Locks().Wait(f.ctx)))
}
