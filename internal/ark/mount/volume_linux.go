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
type Volume struct{ MountPoint, Socket string }

// PrepareVolume makes dir a volume, unless it is one already. It also completes an attempt that was interrupted.
func PrepareVolume(dir string) (v Volume, err error) {
	if !isRoot() {
		return v, errors.New("a mount for containers needs root; without privileges, use gopherwood ark agent")
	}
	if dir, err = Resolve(dir); err != nil {
		return v, err
	}
	run := filepath.Join(dir, "run")
	v = Volume{MountPoint: filepath.Join(dir, "fs"), Socket: filepath.Join(run, "ark.sock")}
	for _, d := range []string{dir, run} {
		if err := ensureTmpfs(d); err != nil {
			return v, fmt.Errorf("cannot prepare %q for containers: %w", d, err)
		}
	}
	if err := os.Mkdir(v.MountPoint, 0); err != nil && !errors.Is(err, os.ErrExist) {
		return v, err
	}
	return v, remount(dir, unix.MS_RDONLY)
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
	if e, err := mountedAt(dir); err != nil || (e != nil && e.source == volumeSource) {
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
