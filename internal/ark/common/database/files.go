package database

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"path"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	enginefs "github.com/cockroachdb/pebble/v2/vfs"

	"gopherwood/internal/platform/vfs"
)

// files is a vfs.FS as the engine needs it.
//
// The engine ends the process when it can't write its manifest, but a server has to outlive one of its disks. So it never
// sees such an error. That fails the database instead, and all later changes to files are skipped and reported as
// successful, which leaves the disk as a crash would.
type files struct {
	fs      vfs.FS
	db      *DB
	patient atomic.Bool           // see DB.WaitForSpace
	lastErr atomic.Pointer[error] // of the disk, other than a missing file
}

// note records an error of the disk.
func (f *files) note(err error) error {
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, io.EOF) {
		f.lastErr.Store(&err)
	}
	return err
}

// change changes a file, unless the database has failed. An error is returned only where the engine retries: for a
// table, when the disk is full or the directory has been deleted. The open files still serve reads then.
func (f *files) change(name string, repeatable bool, do func() error) error {
	for f.db.Err() == nil {
		err := f.note(vfs.AwaitDescriptor(do))
		transient := f.patient.Load() && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.ENOENT))
		table := strings.HasSuffix(name, tableSuffix)
		if !transient || !table && !repeatable {
			f.db.Fail(err)
			break
		}
		if time.Sleep(retryPause); table {
			return err
		}
	}
	return nil
}

// Create implements enginefs.FS, as do the methods below.
func (f *files) Create(name string, _ enginefs.DiskWriteCategory) (enginefs.File, error) {
	created := &file{files: f, name: name}
	err := f.change(name, true, func() (err error) {
		created.handle, err = f.fs.Create(name)
		return err
	})
	if err != nil {
		return nil, err
	}
	return created, nil
}

// pauseIfFailed returns the database's failure, after a pause: the engine retries its background reads at once and
// without end, which would keep a core busy. Closing is no failure here, since Close would wait for the pause.
func (f *files) pauseIfFailed() error {
	err := f.db.Err()
	if err == nil || errors.Is(err, errClosed) {
		return nil
	}
	time.Sleep(retryPause)
	return err
}

func (f *files) Open(name string, _ ...enginefs.OpenOption) (enginefs.File, error) {
	if err := cmp.Or(f.pauseIfFailed(), f.db.Err()); err != nil { // the file may never have been written
		return nil, err
	}
	var handle vfs.File
	err := vfs.AwaitDescriptor(func() (err error) {
		handle, err = f.fs.Open(name)
		return err
	})
	if f.note(err) != nil {
		return nil, err
	}
	return &file{files: f, name: name, handle: handle}, nil
}

func (f *files) OpenDir(name string) (enginefs.File, error) {
	return &file{files: f, name: name, isDir: true}, nil
}

func (f *files) Remove(name string) error {
	if f.db.Err() != nil {
		return nil
	}
	if err := f.note(f.fs.Remove(name)); !errors.Is(err, fs.ErrNotExist) {
		f.db.Fail(err)
	}
	return nil
}

func (f *files) Rename(from, to string) error {
	return f.change(from, true, func() error { return f.fs.Rename(from, to) })
}

func (f *files) List(dir string) ([]string, error) {
	names, err := f.fs.List(dir)
	return names, f.note(err)
}

func (f *files) Stat(name string) (enginefs.FileInfo, error) {
	if name == f.db.cfg.Dir {
		return fileInfo{name: name, isDir: true}, nil
	}
	size, err := f.fs.Stat(name)
	if f.note(err) != nil {
		return nil, err
	}
	return fileInfo{name: name, size: size}, nil
}

func (f *files) MkdirAll(dir string, _ fs.FileMode) error { return f.note(f.fs.MkdirAll(dir)) }

// Lock does nothing; see Config.Dir.
func (*files) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

func (*files) PathBase(name string) string    { return path.Base(name) }
func (*files) PathJoin(elem ...string) string { return path.Join(elem...) }
func (*files) PathDir(name string) string     { return path.Dir(name) }
func (*files) Unwrap() enginefs.FS            { return nil }

// The engine needs these only for features that are not used: its log, checkpoints and space warnings.

func (*files) Link(_, _ string) error { return errors.ErrUnsupported }
func (*files) RemoveAll(string) error { return errors.ErrUnsupported }

func (*files) OpenReadWrite(string, enginefs.DiskWriteCategory, ...enginefs.OpenOption) (enginefs.File, error) {
	return nil, errors.ErrUnsupported
}

func (*files) ReuseForWrite(_, _ string, _ enginefs.DiskWriteCategory) (enginefs.File, error) {
	return nil, errors.ErrUnsupported
}

func (*files) GetDiskUsage(string) (enginefs.DiskUsage, error) {
	return enginefs.DiskUsage{}, enginefs.ErrUnsupported
}

// file implements enginefs.File.
type file struct {
	files   *files
	name    string
	isDir   bool
	handle  vfs.File // nil for a directory, and for a file that was created after the failure
	written int64
}

func (f *file) Read(b []byte) (int, error) {
	n, err := f.handle.Read(b)
	return n, f.files.note(err)
}

func (f *file) ReadAt(b []byte, off int64) (int, error) {
	if err := f.files.pauseIfFailed(); err != nil {
		return 0, err
	}
	n, err := f.handle.ReadAt(b, off)
	return n, f.files.note(err)
}

func (f *file) Write(b []byte) (int, error) {
	n, err := f.WriteAt(b, f.written)
	f.written += int64(n)
	return n, err
}

func (f *file) WriteAt(b []byte, off int64) (int, error) {
	err := f.files.change(f.name, true, func() error {
		_, err := f.handle.WriteAt(b, off)
		return err
	})
	if err != nil {
		return 0, err
	}
	return len(b), nil
}

func (f *file) Sync() error {
	if f.isDir {
		return f.files.change(f.name, true, func() error { return f.files.fs.SyncDir(f.name) })
	}
	return f.files.change(f.name, false, func() error { return f.handle.Sync() })
}

func (f *file) Stat() (enginefs.FileInfo, error) {
	if f.handle == nil {
		return fileInfo{name: f.name, isDir: f.isDir}, nil
	}
	size, err := f.handle.Size()
	return fileInfo{name: f.name, size: size}, f.files.note(err)
}

func (f *file) Close() error {
	if f.handle != nil {
		_ = f.handle.Close() // what matters has been synced
	}
	return nil
}

func (f *file) SyncData() error            { return f.Sync() }
func (*file) SyncTo(int64) (bool, error)   { return false, nil }
func (*file) Preallocate(_, _ int64) error { return nil }
func (*file) Prefetch(_, _ int64) error    { return nil }
func (*file) Fd() uintptr                  { return enginefs.InvalidFd }

// fileInfo implements enginefs.FileInfo.
type fileInfo struct {
	name  string
	size  int64
	isDir bool
}

func (i fileInfo) Name() string              { return path.Base(i.name) }
func (i fileInfo) Size() int64               { return i.size }
func (i fileInfo) IsDir() bool               { return i.isDir }
func (fileInfo) Mode() fs.FileMode           { return 0 }
func (fileInfo) ModTime() time.Time          { return time.Time{} }
func (fileInfo) Sys() any                    { return nil }
func (fileInfo) DeviceID() enginefs.DeviceID { return enginefs.DeviceID{} }
