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

// Volume is a directory that containers bind with slave propagation. Unlike a bound mount point, it outlives the
// mount's process:
//
//	DIR               a read-only tmpfs, so that not even root in a container can write beside or below the mount
//	DIR/fs            the mount point
//	DIR/run           a tmpfs with room for little more than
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
	const flags = unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC
	for _, d := range []string{dir, run} {
		if err := ensureTmpfs(d, flags); err != nil {
			return v, fmt.Errorf("cannot prepare %q for containers: %w", d, err)
		}
	}
	if err := os.Mkdir(v.MountPoint, 0); err != nil && !errors.Is(err, os.ErrExist) {
		return v, err
	}
	if err := unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_RDONLY|flags, ""); err != nil {
		return v, fmt.Errorf("cannot make %q read-only: %w", dir, explainDenial(err))
	}
	return v, nil
}

func ensureTmpfs(dir string, flags uintptr) error {
	if e, err := mountedAt(dir); err != nil || (e != nil && e.source == volumeSource) {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if hasEntries(dir) {
		return errors.New("it is not empty; use another directory")
	}
	return explainDenial(unix.Mount(volumeSource, dir, "tmpfs", flags, "size=4k,nr_inodes=16,mode=755"))
}
