//go:build unix

package vfs

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"gopherwood/internal/platform/lists"
)

// OS returns the machine's filesystem. New files are readable and writable by their owner only.
func OS() FS { return osFS{} }

type osFS struct{ refuse refusals }

type osFile struct {
	*os.File
	refuse refusals
}

// Sync is fdatasync where there is one.
func (f osFile) Sync() error {
	err := f.refuse.ask(callDataSync)
	if err == nil {
		err = fdatasync(f.File)
	}
	if isRefusal(err) {
		return f.File.Sync()
	}
	if err != nil {
		return &os.PathError{Op: "sync", Path: f.Name(), Err: err}
	}
	return nil
}

// Size implements File.
func (f osFile) Size() (int64, error) {
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}

func (f osFile) allocated() (int64, error) {
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return st.Sys().(*syscall.Stat_t).Blocks * SectorSize, nil
}

func (fsys osFS) openFile(name string, flag int) (File, error) {
	f, err := os.OpenFile(name, flag, 0o600)
	if err != nil {
		return nil, err
	}
	return osFile{f, fsys.refuse}, nil
}

func (fsys osFS) Create(name string) (File, error) {
	return fsys.openFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
}

func (fsys osFS) Open(name string) (File, error) { return fsys.openFile(name, os.O_RDWR) }

func (fsys osFS) OpenLog(name string, create bool) (File, bool, error) {
	flag := os.O_RDWR
	if create {
		flag |= os.O_CREATE
	}
	plain, err := fsys.openFile(name, flag) // first, because a refused direct open may leave a new file behind or not
	if err != nil {
		return nil, false, err
	}
	if f, ok := openDirect(name, fsys.refuse); ok {
		plain.Close()
		return f, true, nil
	}
	return plain, false, nil
}

func (osFS) Remove(name string) error     { return os.Remove(name) }
func (osFS) Rename(from, to string) error { return os.Rename(from, to) }

func (fsys osFS) MkdirAll(dir string) error {
	if st, err := os.Stat(dir); err == nil {
		if !st.IsDir() {
			return &os.PathError{Op: "mkdir", Path: dir, Err: syscall.ENOTDIR}
		}
		return nil
	}
	parent := filepath.Dir(dir)
	if parent != dir {
		if err := fsys.MkdirAll(parent); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return fsys.SyncDir(parent)
}

func (osFS) List(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir) // sorted
	if err != nil {
		return nil, err
	}
	return lists.Map(entries, os.DirEntry.Name), nil
}

func (osFS) Stat(name string) (int64, error) {
	st, err := os.Stat(name)
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}

// SyncDir implements FS. Some filesystems can't sync a directory (SMB, some of FUSE), and a parent directory need not be
// readable: their names are as durable as they get.
func (fsys osFS) SyncDir(dir string) error {
	d, err := os.Open(dir)
	if errors.Is(err, os.ErrPermission) {
		return nil
	}
	if err != nil {
		return err
	}
	defer d.Close()
	if err = fsys.refuse.ask(callDirSync); err == nil {
		err = d.Sync()
	}
	if isRefusal(err) {
		return nil
	}
	return err
}

func (fsys osFS) Lock(name, owner string) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	held, err := fsys.lockFile(f, unix.LOCK_EX)
	if err != nil {
		return nil, err
	}
	// The file is never removed: a second process could hold a lock on the removed one while a third makes it anew.
	if err := writeOwner(f, owner); err != nil {
		held.Close()
		return nil, fmt.Errorf("vfs: write owner of %s: %w", name, err)
	}
	return held, nil
}

// flocked is a file that holds a lock.
type flocked struct{ f *os.File }

// Close unlocks first: a child process that is being started shares the lock until it calls exec, which would keep it
// beyond the close.
func (l flocked) Close() error {
	_ = flock(l.f, unix.LOCK_UN) // closing releases it in any case
	return l.f.Close()
}

func (l flocked) Place() (string, error) {
	var st unix.Stat_t
	boot, noBoot := bootID()
	host, noHost := os.Hostname()
	err := errors.Join(noBoot, noHost, unix.Fstat(int(l.f.Fd()), &st))
	return fmt.Sprintf("%s %x %d %d", host, boot, st.Dev, st.Ino), err
}

// lockFile locks f, exclusively or shared, or closes it.
func (fsys osFS) lockFile(f *os.File, how int) (held io.Closer, err error) {
	held = flocked{f}
	if err = fsys.refuse.ask(callLock); err == nil {
		err = flock(f, how)
	}
	if isRefusal(err) || errors.Is(err, unix.ENOLCK) { // network filesystems that were mounted without locks
		held, err = lockByName(f, err)
	}
	if err != nil {
		defer f.Close()
		if !errors.Is(err, unix.EWOULDBLOCK) {
			return nil, &os.PathError{Op: "lock", Path: f.Name(), Err: err}
		}
		b := make([]byte, maxOwner)
		n, _ := f.ReadAt(b, 0)
		return nil, &LockedError{Name: f.Name(), Owner: strings.TrimSpace(string(b[:n]))}
	}
	return held, nil
}

func writeOwner(f *os.File, owner string) error {
	if err := f.Truncate(0); err != nil {
		return err
	}
	_, err := f.WriteAt([]byte(owner+"\n"), 0)
	return err
}

// flock takes the lock or fails with EWOULDBLOCK.
func flock(f *os.File, how int) error {
	return uninterrupted(func() error { return unix.Flock(int(f.Fd()), how|unix.LOCK_NB) })
}

// uninterrupted repeats a system call while signals interrupt it.
func uninterrupted(call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
