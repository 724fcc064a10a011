package ark

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
)

// Sync waits until all written data is durable on all replicas, and reports the file's length to the metadata servers.
func (f *File) Sync() error {
	if !f.access.writes {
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
	if f.access.writes {
		err = cmp.Or(err, f.core.Close(f.ctx))
	}
	f.core.Release()
	return pathError("close", f.name, errors.Join(err, f.core.Locks().Wait(f.ctx)))
}
