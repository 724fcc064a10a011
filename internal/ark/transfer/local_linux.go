package transfer

import (
	"strconv"

	"golang.org/x/sys/unix"
)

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
