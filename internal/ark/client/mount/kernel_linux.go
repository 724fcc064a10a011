package mount

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// attacher adds mounts to the mount table and removes them.
type attacher interface {
	// attach returns the FUSE connection.
	attach(source, dir string, options []string) (fd int, err error)
	// unmount fails if the mount is busy.
	unmount(dir string) error
	// detach removes a mount even if it is busy. Open files keep working.
	detach(dir string) error
}

// kernel is the attacher for root.
type kernel struct{}

func (kernel) attach(source, dir string, options []string) (int, error) {
	fd, err := openDevice(fuseDevice)
	if err != nil {
		return -1, err
	}
	flags, data := splitFlags(options)
	data = append(data, fmt.Sprintf("fd=%d,rootmode=%o,user_id=%d,group_id=%d", fd, unix.S_IFDIR, os.Geteuid(), os.Getegid()))
	if err = unix.Mount(source, dir, "fuse."+Subtype, flags, strings.Join(data, ",")); err == nil {
		return fd, nil
	}
	_ = unix.Close(fd) // nothing was written
	return -1, explainDenial(err)
}

// explainDenial adds a remedy to an error of mount(2), which may be nil.
func explainDenial(err error) error {
	if err == unix.EPERM || err == unix.EACCES {
		return fmt.Errorf("%v; mounting needs CAP_SYS_ADMIN: start the container with --cap-add SYS_ADMIN, "+
			"and with --security-opt apparmor=unconfined if the host uses AppArmor", err)
	}
	return err
}

// moveMountBeneath is MOVE_MOUNT_BENEATH of Linux 6.5.
const moveMountBeneath = 0x200

// replace is attach in place of a stale mount. For root it keeps the directory covered, so that no program writes to
// it. Only the top mount can be removed, so the new one is made on top and then moved beneath the stale one. Older
// kernels and fusermount3 leave the directory uncovered for a moment.
func (m *Mount) replace(source, dir string, options []string) (int, error) {
	if k, ok := m.attacher.(kernel); ok {
		fd, err := k.attach(source, dir, options)
		if err != nil {
			return -1, err
		}
		if k.moveBeneath(dir) == nil {
			return fd, k.detach(dir)
		}
		_ = unix.Close(fd) // nothing was written
	}
	if err := m.attacher.detach(dir); err != nil {
		return -1, fmt.Errorf("removing the stale mount: %w", err)
	}
	return m.attacher.attach(source, dir, options)
}

// moveBeneath exchanges the two top mounts on a directory. If it fails, it removes the top one.
func (k kernel) moveBeneath(dir string) error {
	clone, err := unix.OpenTree(unix.AT_FDCWD, dir, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC|unix.AT_SYMLINK_NOFOLLOW)
	if err == nil {
		defer unix.Close(clone)
	}
	if err := errors.Join(err, k.detach(dir)); err != nil {
		return err
	}
	return unix.MoveMount(clone, "", unix.AT_FDCWD, dir, unix.MOVE_MOUNT_F_EMPTY_PATH|moveMountBeneath)
}

func (kernel) unmount(dir string) error { return unix.Unmount(dir, unix.UMOUNT_NOFOLLOW) }

func (kernel) detach(dir string) error {
	return unix.Unmount(dir, unix.UMOUNT_NOFOLLOW|unix.MNT_DETACH)
}

// splitFlags separates the options that mount(2) takes as bits from those that it takes as text.
func splitFlags(options []string) (flags uintptr, data []string) {
	set := map[string]uintptr{
		"ro": unix.MS_RDONLY, "nosuid": unix.MS_NOSUID, "nodev": unix.MS_NODEV, "noexec": unix.MS_NOEXEC,
		"sync": unix.MS_SYNCHRONOUS, "noatime": unix.MS_NOATIME, "dirsync": unix.MS_DIRSYNC,
	}
	opposite := map[string]string{"rw": "ro", "suid": "nosuid", "dev": "nodev", "exec": "noexec", "async": "sync", "atime": "noatime"}
	for _, o := range options {
		switch {
		case set[o] != 0:
			flags |= set[o]
		case opposite[o] != "":
			flags &^= set[opposite[o]]
		default:
			data = append(data, o)
		}
	}
	return flags, data
}
