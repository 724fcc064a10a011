//go:build !linux

package transfer

import (
	"errors"
	"path"

	"golang.org/x/sys/unix"
)

func descend(dir int, rel string) (int, string) { return dir, rel }

// mknod works by path, because package unix has no Mknodat for macOS.
func (n localName) mknod(fileType uint32, device int) error {
	parent, _ := path.Split(n.path)
	name := parent + path.Base(n.name)
	if fileType == unix.S_IFIFO {
		return unix.Mkfifo(name, 0o600)
	}
	return callMknod(unix.Mknod, name, fileType|0o600, device)
}

func (n localName) chmod(bits uint32) error {
	return unix.Fchmodat(n.dir, n.name, bits, unix.AT_SYMLINK_NOFOLLOW)
}

// callMknod converts the device number, whose type differs between systems.
func callMknod[T int | uint64](mknod func(string, uint32, T) error, name string, mode uint32, device int) error {
	return mknod(name, mode, T(device))
}

// Extended attributes and ACLs are handled only on Linux.

func (localName) xattrs() xattrFile { return xattrFile{} }

func (xattrFile) list() ([]string, error)    { return nil, nil }
func (xattrFile) get(string) ([]byte, error) { return nil, errors.ErrUnsupported }
func (xattrFile) set(string, []byte) error   { return errors.ErrUnsupported }
func (xattrFile) removeACL() error           { return nil }
func (xattrFile) remove(string) error        { return errors.ErrUnsupported }
