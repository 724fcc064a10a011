//go:build unix

package vfs

import (
	"errors"
	"io"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// ReadOnly returns a view of fsys through which nothing changes, for inspecting a data directory with code that also
// repairs it. Writes, syncs, renames and removals succeed and do nothing; Create fails. It works on read-only mounts.
// Lock excludes other processes as usual, but neither creates the file nor records an owner.
func ReadOnly(fsys FS) FS { return readOnlyFS{fsys} }

type readOnlyFS struct{ FS }

func (readOnlyFS) Create(name string) (File, error) {
	return nil, &os.PathError{Op: "create", Path: name, Err: syscall.EROFS}
}

func (r readOnlyFS) Open(name string) (f File, err error) {
	if disk, ok := r.FS.(osFS); ok {
		f, err = disk.openFile(name, os.O_RDONLY)
	} else {
		f, err = r.FS.Open(name)
	}
	if err != nil {
		return nil, err
	}
	return readOnlyFile{f}, nil
}

func (r readOnlyFS) OpenLog(name string, _ bool) (File, bool, error) {
	f, err := r.Open(name)
	return f, false, err
}

func (r readOnlyFS) Lock(name, owner string) (io.Closer, error) {
	disk, ok := r.FS.(osFS)
	if !ok {
		return r.FS.Lock(name, owner)
	}
	f, err := os.Open(name)
	if errors.Is(err, os.ErrNotExist) {
		return io.NopCloser(nil), nil
	}
	if err != nil {
		return nil, err
	}
	return disk.lockFile(f, unix.LOCK_SH)
}

func (readOnlyFS) Remove(string) error      { return nil }
func (readOnlyFS) Rename(_, _ string) error { return nil }
func (readOnlyFS) MkdirAll(string) error    { return nil }
func (readOnlyFS) SyncDir(string) error     { return nil }

type readOnlyFile struct{ File }

func (readOnlyFile) Write(b []byte) (int, error)            { return len(b), nil }
func (readOnlyFile) WriteAt(b []byte, _ int64) (int, error) { return len(b), nil }
func (readOnlyFile) Sync() error                            { return nil }
func (readOnlyFile) Truncate(int64) error                   { return nil }

const copyBytes = 256 << 10 // the size of the writes of CopyFile

// CopyFile creates a copy of a file, and syncs it.
func CopyFile(fsys FS, from, to string) error {
	src, err := ReadOnly(fsys).Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	dst, err := fsys.Create(to)
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(struct{ io.Writer }{dst}, struct{ io.Reader }{src}, make([]byte, copyBytes))
	if err == nil {
		err = dst.Sync()
	}
	return errors.Join(err, dst.Close())
}
