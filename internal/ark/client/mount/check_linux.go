package mount

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/fstab"
	"gopherwood/internal/platform/shellword"
)

const fuseDevice = "/dev/fuse"

// Check reports what would prevent this user from mounting on dir, with a remedy. It changes nothing, and accepts a
// missing directory. It returns the path as the mount table would show it.
func Check(dir string) (resolved string, err error) {
	if resolved, err = Resolve(dir); err != nil {
		return "", err
	}
	if err := checkPoint(resolved); err != nil {
		return "", err
	}
	fd, err := openDevice(fuseDevice)
	if err != nil {
		return "", err
	}
	_ = unix.Close(fd) // nothing was written
	if !isRoot() {
		_, err = findFusermount()
	}
	return resolved, err
}

func isRoot() bool { return os.Geteuid() == 0 }

// Resolve returns an absolute path without symbolic links. Its last elements need not exist. Unlike
// filepath.EvalSymlinks, it does not call a file system that is mounted on the path, which may be dead or stuck.
func Resolve(dir string) (string, error) {
	if dir == "" {
		return "", errors.New("the mount point is empty; give a directory")
	}
	fd, err := unix.Open(dir, unix.O_PATH|unix.O_CLOEXEC, 0)
	if clean := filepath.Clean(dir); err == unix.ENOENT && filepath.Dir(clean) != clean {
		parent, err := Resolve(filepath.Dir(clean))
		return filepath.Join(parent, filepath.Base(clean)), err
	}
	if err == unix.ENOTCONN {
		return "", fmt.Errorf("%q is inside a stale mount (%v); find it with findmnt, and unmount it", dir, err)
	}
	if err != nil {
		return "", fmt.Errorf("cannot use %q as a mount point: %v", dir, err)
	}
	defer unix.Close(fd)
	resolved, err := os.Readlink("/proc/self/fd/" + strconv.Itoa(fd))
	if err != nil {
		return "", fmt.Errorf("cannot resolve %q (%v); mount /proc", dir, err)
	}
	return resolved, nil
}

func checkPoint(dir string) error {
	mounted, err := mountedAt(dir)
	if err != nil {
		return err
	}
	if mounted != nil && mounted.Type != "autofs" { // an automounter expects to be mounted over
		return occupied(mounted, probe(dir))
	}
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("cannot use %q as a mount point: %v", dir, errors.Unwrap(err))
	case !info.IsDir():
		return fmt.Errorf("%q is not a directory; mount on an empty directory", dir)
	case !isRoot() && unix.Access(dir, unix.W_OK) != nil:
		return fmt.Errorf("you have no write permission for %q; mount on a directory that you own, or as root", dir)
	}
	return nil
}

// probe calls the file system on dir with statfs, which the kernel never answers from its cache.
func probe(dir string) error {
	statfs := func() error { return unix.Statfs(dir, new(unix.Statfs_t)) }
	return concurrent.CallWithin(probeTimeout, os.ErrDeadlineExceeded, statfs)
}

// occupied explains an existing mount, given the result of probing it.
func occupied(e *fstab.Mount, probed error) error {
	unmount, detach := "umount ", "umount -l "
	if !isRoot() {
		unmount, detach = "fusermount3 -u ", "fusermount3 -uz "
	}
	dir := shellword.Quote(e.Dir)
	switch {
	case probed == unix.ENOTCONN || probed == unix.ECONNABORTED:
		return fmt.Errorf("%q is a stale mount whose process has ended (Transport endpoint is not connected); "+
			"run %s%s and mount again", e.Dir, detach, dir)
	case probed == os.ErrDeadlineExceeded:
		return fmt.Errorf("%q is already mounted from %s and does not respond; check its process and servers, or run %s%s",
			e.Dir, e.Source, detach, dir)
	case e.Type == "fuse."+Subtype:
		return fmt.Errorf("%q is already mounted from %s; to mount it again, first run %s%s", e.Dir, e.Source, unmount, dir)
	}
	return fmt.Errorf("%q is already the mount point of a %s file system; use another directory, such as one inside it",
		e.Dir, e.Type)
}

func openDevice(name string) (int, error) {
	fd, err := unix.Open(name, unix.O_RDWR|unix.O_CLOEXEC, 0)
	switch err {
	case nil:
		return fd, nil
	case unix.ENOENT, unix.ENODEV, unix.ENXIO:
		return -1, fmt.Errorf("%s is not available (%v); run modprobe fuse as root, "+
			"or start the container with --device /dev/fuse --cap-add SYS_ADMIN", name, err)
	case unix.EACCES, unix.EPERM:
		return -1, fmt.Errorf("cannot open %s (%v); run chmod 666 %s as root, "+
			"or start the container with --device /dev/fuse --cap-add SYS_ADMIN", name, err, name)
	}
	return -1, fmt.Errorf("cannot open %s: %v", name, err)
}

// hasEntries is false for a directory that cannot be read.
func hasEntries(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return false
	}
	defer f.Close()
	names, _ := f.Readdirnames(1)
	return len(names) > 0
}

// mountedAt returns the topmost mount on a resolved path, or nil.
func mountedAt(dir string) (top *fstab.Mount, err error) {
	table, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("cannot read the mount table (%v); mount /proc", err)
	}
	for _, m := range fstab.ParseMounts(table) {
		if m.Dir == dir {
			top = &m
		}
	}
	return top, nil
}
