package vfs

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

func fdatasync(f *os.File) error {
	return uninterrupted(func() error { return unix.Fdatasync(int(f.Fd())) })
}

// openDirect opens an existing file O_DIRECT|O_DSYNC. It says no where the filesystem does, be it at open (tmpfs), in what it
// reports, or at the first read (some overlays).
func openDirect(name string, refuse refusals) (File, bool) {
	if refuse.ask(callDirectOpen) != nil {
		return nil, false
	}
	f, err := os.OpenFile(name, os.O_RDWR|unix.O_DIRECT|unix.O_DSYNC, 0)
	if err != nil {
		return nil, false
	}
	var st unix.Statx_t
	err = unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &st)
	if err == nil && st.Mask&unix.STATX_DIOALIGN != 0 {
		if st.Dio_mem_align == 0 || BlockSize%st.Dio_mem_align != 0 || BlockSize%st.Dio_offset_align != 0 {
			f.Close()
			return nil, false
		}
	}
	d := &directFile{osFile: osFile{f, refuse}}
	if _, err := d.readDirect(AlignedBuffer(BlockSize), 0); err != nil && !errors.Is(err, io.EOF) {
		f.Close()
		return nil, false
	}
	return asynchronous(d), true
}

// directFile is a file O_DIRECT|O_DSYNC. A filesystem that turns out to refuse direct reads or writes only when they come
// gets the same ones through the page cache: O_DSYNC stays, so they are as durable when they return.
type directFile struct {
	osFile
	cached atomic.Bool
}

// ReadAt implements File.
func (f *directFile) ReadAt(b []byte, off int64) (int, error) {
	n, err := f.readDirect(b, off)
	if f.refused(err, b, off) {
		return f.File.ReadAt(b, off)
	}
	return n, err
}

func (f *directFile) readDirect(b []byte, off int64) (int, error) {
	if !f.cached.Load() {
		if err := f.refuse.ask(callDirectRead); err != nil {
			return 0, err
		}
	}
	return f.File.ReadAt(b, off)
}

// WriteAt implements File.
func (f *directFile) WriteAt(b []byte, off int64) (n int, err error) {
	if !f.cached.Load() {
		err = f.refuse.ask(callDirectWrite)
	}
	if err == nil {
		n, err = f.File.WriteAt(b, off)
	}
	if f.refused(err, b, off) {
		return f.File.WriteAt(b, off)
	}
	return n, err
}

// refused says whether an error means that the filesystem has no direct reads or writes, and does without them from now on.
func (f *directFile) refused(err error, b []byte, off int64) bool {
	if !isRefusal(err) || !IsAligned(b, off) || f.cached.Load() {
		return false
	}
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	if err == nil {
		_, err = unix.FcntlInt(f.Fd(), unix.F_SETFL, flags&^unix.O_DIRECT)
	}
	if err != nil {
		return false
	}
	f.cached.Store(true)
	return true
}

// lockByName locks a file where the filesystem has no locks, by a name that one process of this machine (of its network
// namespace) can have at a time. refusal is what the filesystem said.
func lockByName(f *os.File, refusal error) (io.Closer, error) {
	var st unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &st); err != nil {
		return nil, refusal
	}
	l, err := net.Listen("unix", fmt.Sprintf("@replica-lock-%d-%d", st.Dev, st.Ino))
	switch {
	case errors.Is(err, unix.EADDRINUSE):
		return nil, unix.EWOULDBLOCK
	case err != nil:
		return nil, refusal
	}
	return &namedLock{l, f}, nil
}

// namedLock is a lock that lockByName took.
type namedLock struct {
	name net.Listener // nobody ever connects
	file *os.File
}

// Close gives the lock back.
func (l *namedLock) Close() error { return errors.Join(l.name.Close(), l.file.Close()) }
