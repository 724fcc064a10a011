package mount

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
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

// fusermount is the attacher for ordinary users: the path of libfuse's setuid program.
type fusermount string

func findFusermount() (fusermount, error) {
	// mount(8) runs its helpers without a PATH.
	for _, name := range []string{"fusermount3", "/usr/bin/fusermount3", "/bin/fusermount3", "fusermount"} {
		if path, err := exec.LookPath(name); err == nil {
			return fusermount(path), nil
		}
	}
	return "", errors.New("fusermount3 was not found, and only root can mount without it; install the fuse3 package")
}

// attach receives the connection from fusermount3 over the socket that _FUSE_COMMFD names.
func (f fusermount) attach(source, dir string, options []string) (int, error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, os.NewSyscallError("socketpair", err)
	}
	defer unix.Close(pair[0])
	theirs := os.NewFile(uintptr(pair[1]), "socket")
	defer theirs.Close()

	source = strings.NewReplacer(`\`, `\\`, `,`, `\,`).Replace(source)
	cmd := f.command("-o", strings.Join(options, ",")+",subtype="+Subtype+",fsname="+source, "--", dir)
	cmd.Env, cmd.ExtraFiles = append(os.Environ(), "_FUSE_COMMFD=3", "LC_ALL=C"), []*os.File{theirs}
	if err := run(cmd); err != nil {
		return -1, fmt.Errorf("%w%s", err, fusermountRemedy(err.Error()))
	}
	return receiveDescriptor(pair[0])
}

func (f fusermount) unmount(dir string) error { return run(f.command("-u", "--", dir)) }

func (f fusermount) detach(dir string) error { return run(f.command("-u", "-z", "--", dir)) }

func (f fusermount) command(args ...string) *exec.Cmd { return exec.Command(string(f), args...) }

// fusermountRemedy adds to fusermount3's message, which is all that tells its failures apart.
func fusermountRemedy(message string) string {
	switch {
	case strings.Contains(message, "user_allow_other"):
		return "; have root add that line, or mount without --allow-other"
	case strings.Contains(message, "Operation not permitted"):
		return "; fusermount3 must be setuid root, and a container needs --cap-add SYS_ADMIN"
	}
	return ""
}

// run returns the output of a program that fails as the error.
func run(cmd *exec.Cmd) error {
	out, err := cmd.CombinedOutput()
	if text := strings.TrimSpace(string(out)); err != nil && text != "" {
		return errors.New(text)
	}
	return err
}

func receiveDescriptor(socket int) (int, error) {
	control := make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := unix.Recvmsg(socket, make([]byte, 1), control, unix.MSG_CMSG_CLOEXEC|unix.MSG_DONTWAIT)
	if err != nil {
		return -1, fmt.Errorf("receiving the connection from fusermount3: %w", err)
	}
	if messages, err := unix.ParseSocketControlMessage(control[:n]); err == nil && len(messages) == 1 {
		if fds, err := unix.ParseUnixRights(&messages[0]); err == nil && len(fds) == 1 {
			return fds[0], nil
		}
	}
	return -1, errors.New("fusermount3 did not send a connection")
}
