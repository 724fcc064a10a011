package transfer

import (
	"errors"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// xattrs returns the file behind a name. There are no calls for extended attributes that take a directory.
func (n localName) xattrs() xattrFile {
	if n.dir == unix.AT_FDCWD {
		return xattrFile{path: n.name}
	}
	return xattrFile{path: "/proc/self/fd/" + strconv.Itoa(n.dir) + "/" + n.name}
}

func (f xattrFile) list() ([]string, error) {
	b, err := readSized(func(b []byte) (int, error) {
		switch {
		case f.open != nil:
			return unix.Flistxattr(int(f.open.Fd()), b)
		case f.follow:
			return unix.Listxattr(f.path, b)
		}
		return unix.Llistxattr(f.path, b)
	})
	if errors.Is(err, errors.ErrUnsupported) {
		return nil, nil
	}
	return strings.FieldsFunc(string(b), func(r rune) bool { return r == 0 }), err
}

func (f xattrFile) get(name string) ([]byte, error) {
	return readSized(func(b []byte) (int, error) {
		switch {
		case f.open != nil:
			return unix.Fgetxattr(int(f.open.Fd()), name, b)
		case f.follow:
			return unix.Getxattr(f.path, name, b)
		}
		return unix.Lgetxattr(f.path, name, b)
	})
}

func (f xattrFile) set(name string, value []byte) error {
	if f.open != nil {
		return unix.Fsetxattr(int(f.open.Fd()), name, value, 0)
	}
	return unix.Lsetxattr(f.path, name, value, 0)
}

func (f xattrFile) removeACL() error {
	if _, err := f.get(aclName); errors.Is(err, unix.ENODATA) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return f.remove(aclName)
}

func (f xattrFile) remove(name string) error {
	if f.open != nil {
		return unix.Fremovexattr(int(f.open.Fd()), name)
	}
	return unix.Lremovexattr(f.path, name)
}

// readSized calls read for the size, and unless that is 0, with the largest buffer that Linux may need.
func readSized(read func([]byte) (int, error)) ([]byte, error) {
	if n, err := read(nil); err != nil || n == 0 {
		return nil, err
	}
	b := make([]byte, maxXattrBytes)
	n, err := read(b)
	return b[:max(n, 0)], err
}
