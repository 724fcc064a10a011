package mount

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// volumeSource is the source of a volume's file systems in the mount table.
const volumeSource = "ark-volume"

const volumeFlags = unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC

// Volume is a directory that containers bind with slave propagation. Unlike a bound mount point, it outlives the
// mount's process:
//
//	DIR               a read-only tmpfs, so that not even root in a container can write beside or below the mount
//	DIR/fs            the mount point
//	DIR/run           a second tmpfs, which is writable only while the socket is being replaced
//	DIR/run/ark.sock  the socket of the local API
//	DIR/read-only     another volume, with the same entries; see AddReadOnly
type Volume struct{ MountPoint, Socket string }

// PrepareVolume makes dir a volume, unless it is one already. It also completes an attempt that was interrupted.
func PrepareVolume(dir string) (v Volume, err error) {
	if !isRoot() {
		return v, errors.New("a mount for containers needs root; without privileges, use gopherwood ark agent")
	}
	if dir, err = Resolve(dir); err != nil {
		return v, err
	}
	v = volumeAt(dir)
	for _, d := range []string{dir, filepath.Dir(v.Socket)} {
		if err := ensureTmpfs(d); err != nil {
			return v, fmt.Errorf("cannot prepare %q for containers: %w", d, err)
		}
	}
	if err := os.Mkdir(v.MountPoint, 0); err != nil && !errors.Is(err, os.ErrExist) {
		return v, err
	}
	return v, remount(dir, unix.MS_RDONLY)
}

func volumeAt(dir string) Volume {
	return Volume{MountPoint: filepath.Join(dir, "fs"), Socket: filepath.Join(dir, "run", "ark.sock")}
}

// AddReadOnly binds the volume's present mount into its read-only volume, and returns that. A container runtime makes
// only the top of a volume read-only, so containers that must not write need one whose own mounts are.
func (v Volume) AddReadOnly() (Volume, error) {
	dir := filepath.Dir(v.MountPoint)
	readOnly := volumeAt(filepath.Join(dir, "read-only"))
	clone, err := cloneReadOnly(v.MountPoint)
	if err != nil {
		return readOnly, fmt.Errorf("cannot bind %q read-only, which needs Linux 5.12: %w", v.MountPoint, err)
	}
	defer unix.Close(clone)
	stale, err := mountedAt(readOnly.MountPoint)
	if err != nil {
		return readOnly, err
	}
	attach := func(flags int) error {
		return unix.MoveMount(clone, "", unix.AT_FDCWD, readOnly.MountPoint, unix.MOVE_MOUNT_F_EMPTY_PATH|flags)
	}
	switch {
	case stale == nil:
		err = readOnly.makeDirsIn(dir)
	case attach(moveMountBeneath) == nil:
		return readOnly, kernel{}.detach(readOnly.MountPoint)
	default: // see Mount.replace
		err = kernel{}.detach(readOnly.MountPoint)
	}
	if err != nil {
		return readOnly, err
	}
	return readOnly, attach(0)
}

// cloneReadOnly returns a detached bind mount. Containers get the flags that it has when it is attached. It is private,
// or else the next writable mount on dir would propagate on top of it.
func cloneReadOnly(dir string) (int, error) {
	clone, err := unix.OpenTree(unix.AT_FDCWD, dir, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	if err != nil {
		return -1, err
	}
	attr := unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY, Propagation: unix.MS_PRIVATE}
	if err := unix.MountSetattr(clone, "", unix.AT_EMPTY_PATH, &attr); err != nil {
		return -1, errors.Join(err, unix.Close(clone))
	}
	return clone, nil
}

// makeDirsIn creates the directories of a volume that lies in another one.
func (v Volume) makeDirsIn(outer string) error {
	if err := remount(outer, 0); err != nil {
		return err
	}
	err := ensureTmpfs(filepath.Dir(v.Socket))
	if err == nil {
		err = os.MkdirAll(v.MountPoint, 0)
	}
	return errors.Join(err, remount(outer, unix.MS_RDONLY))
}

// ReplaceSocket calls listen while the socket's directory is writable.
func (v Volume) ReplaceSocket(listen func()) error {
	run := filepath.Dir(v.Socket)
	if err := remount(run, 0); err != nil {
		return err
	}
	listen()
	return remount(run, unix.MS_RDONLY)
}

// remount changes the file system itself, and so what all containers can do, whatever the flags of their mounts are.
func remount(dir string, flags uintptr) error {
	if err := unix.Mount("", dir, "", unix.MS_REMOUNT|volumeFlags|flags, ""); err != nil {
		return fmt.Errorf("cannot remount %q: %w", dir, explainDenial(err))
	}
	return nil
}

func ensureTmpfs(dir string) error {
	if e, err := mountedAt(dir); err != nil || (e != nil && e.Source == volumeSource) {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if hasEntries(dir) {
		return errors.New("it is not empty; use another directory")
	}
	return explainDenial(unix.Mount(volumeSource, dir, "tmpfs", volumeFlags, "size=4k,nr_inodes=16,mode=755"))
}
