package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// Allocate implements Spacer.
func (f osFile) Allocate(off, n int64) error {
	err := f.fallocate(0, off, n)
	if isRefusal(err) {
		return Extend(f, off+n)
	}
	return err
}

// Punch implements Spacer. A filesystem that can't do it keeps the space.
func (f osFile) Punch(off, n int64) error {
	err := f.fallocate(unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, off, n)
	if isRefusal(err) {
		return nil
	}
	return err
}

func (f osFile) evict() { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) }

func (f osFile) fallocate(mode uint32, off, n int64) error {
	err := f.refuse.ask(callAllocate)
	if err == nil {
		err = uninterrupted(func() error { return unix.Fallocate(int(f.Fd()), mode, off, n) })
	}
	if err == nil {
		return nil
	}
	return &os.PathError{Op: "allocate", Path: f.Name(), Err: err}
}
