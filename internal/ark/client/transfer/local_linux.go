package transfer

import (
	"errors"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// descend opens as many directories of a relative path as one system call can, through no symbolic link. It replaces
// dir by the last one, and returns the rest of the path. After an error it returns its arguments.
func descend(dir int, rel string) (int, string) {
	end := strings.LastIndexByte(rel[:min(len(rel), unix.PathMax)], '/')
	if end < 0 {
		return dir, rel
	}
	how := unix.OpenHow{Flags: unix.O_RDONLY | unix.O_DIRECTORY | unix.O_CLOEXEC, Resolve: unix.RESOLVE_NO_SYMLINKS}
	fd, err := unix.Openat2(dir, rel[:end], &how)
	if err != nil {
		return dir, rel
	}
	localName{dir: dir}.closeDir()
	return fd, rel[end+1:]
}

func (n localName) mknod(fileType uint32, device int) error {
	return unix.Mknodat(n.dir, n.name, fileType|0o600, device)
}

// chmod follows no symbolic link. Before Linux 6.6 that takes a detour through /proc, as in the C library.
func (n localName) chmod(bits uint32) error {
	if unix.Fchmodat(n.dir, n.name, bits, unix.AT_SYMLINK_NOFOLLOW) == nil {
		return nil
	}
	fd, err := n.openat(unix.O_PATH)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return unix.Chmod("/proc/self/fd/"+strconv.Itoa(fd), bits)
}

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
