package mount

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"golang.org/x/sys/unix"
)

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
