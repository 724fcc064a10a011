package ark

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
)

// Sync waits until all written data is durable on all replicas, and reports the file's length to the metadata servers.
func (f *File) Sync() error { return pathError("sync", f.name, f.sync(f.ctx)) }

func (f *File) sync(ctx context.Context) error {
	if err := f.out.flush(); err != nil || !f.access.writes {
		return err
	}
	return f.trackChanges(func() error { return f.core.Sync(ctx, nil) })
}

// trackChanges runs an operation that may reveal changes by other writers, and adopts the resulting length. The write
// buffer must be empty.
func (f *File) trackChanges(op func() error) error {
	before := f.core.Attr()
	err := op()
	after := f.core.Attr()
	if f.extendLength(after.Length); !f.truncated() && (!f.core.Unchanged(before.Edits) || after.Length != before.Length) {
		f.edits.Add(1)
	}
	return err
}

// Refresh makes visible the data and the length that other clients have synced since the file was opened.
func (f *File) Refresh(ctx context.Context) error {
	err := cmp.Or(f.usable(), f.out.flush())
	if err == nil {
		err = f.trackChanges(func() error { return f.core.Refresh(ctx) })
		f.edits.Add(1)
	}
	return pathError("stat", f.name, err)
}

// Truncate changes the size of the file. Extending the file adds a hole at its end. The offset does not change.
func (f *File) Truncate(size int64) error {
	if err := f.writable(); err != nil {
		return err
	}
	err := f.out.flush()
	if err == nil {
		err = f.trackChanges(func() error { return truncate(f.ctx, f.core, size) })
	}
	return pathError("truncate", f.name, err)
}

// Close syncs the file, releases its locks, and closes it.
func (f *File) Close() error {
	if f.closed.Swap(true) {
		return pathError("close", f.name, fs.ErrClosed)
	}
	f.cleanup.Stop()
	f.in.drop()
	err := f.out.flush()
	if f.access.writes {
		err = errors.Join(err, f.core.Close(f.ctx))
	}
	f.core.Release()
	return pathError("close", f.name, errors.Join(err, f.core.Locks().Wait(f.ctx)))
}
