package transfer

import (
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
