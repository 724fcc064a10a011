package mount

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"os/user"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// readyDescriptor is the pipe on which a background process reports that it has mounted.
const readyDescriptor = 3

// Spawn starts a process that mounts and then detaches (see InBackground), and waits for that. Until then it shares
// this one's output and process group: it reports its own errors, and an automounter recognizes it. If it exits
// instead, Spawn returns an *exec.ExitError. The end of ctx stops it.
func Spawn(ctx context.Context, cmd *exec.Cmd) error {
	ready, theirs, err := os.Pipe()
	if err != nil {
		return err
	}
	defer ready.Close()
	cmd.ExtraFiles = []*os.File{theirs}
	err = cmd.Start()
	_ = theirs.Close() // nothing was written
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Signal(syscall.SIGTERM) })() // it may have exited
	if n, _ := ready.Read(make([]byte, 1)); n == 1 && ctx.Err() == nil {
		return nil
	}
	if err := cmd.Wait(); err != nil {
		return err
	}
	return errors.New("interrupted before the mount was ready")
}

// InBackground takes over the pipe to the parent, in the process that Spawn has started. Call it before starting any
// other process. detach leaves the terminal and the working directory, sends all further output to log, and lets Spawn
// return.
func InBackground() (detach func(log *os.File) error) {
	unix.CloseOnExec(readyDescriptor)
	ready := os.NewFile(readyDescriptor, "ready")
	return func(log *os.File) error {
		defer ready.Close()
		signal.Ignore(syscall.SIGHUP)
		_, err := unix.Setsid()
		err = errors.Join(err, os.Chdir("/"), unix.Dup3(int(log.Fd()), 1, 0), unix.Dup3(int(log.Fd()), 2, 0))
		if err != nil {
			return fmt.Errorf("cannot go into the background: %w", err)
		}
		if _, err := ready.Write([]byte{1}); err != nil {
			return fmt.Errorf("the command that started the mount has ended: %w", err)
		}
		return nil
	}
}

// OpenDefaultLog opens the log of this user's background mounts. It is a file rather than syslog, which containers lack
// and which would not get the trace of a crash.
func OpenDefaultLog() (*os.File, error) {
	if isRoot() {
		return OpenLog("/var/log/gopherwood-mount.log")
	}
	state := os.Getenv("XDG_STATE_HOME")
	if !filepath.IsAbs(state) {
		home := os.Getenv("HOME")
		if home == "" { // mount(8) removes it
			u, err := user.Current()
			if err != nil {
				return nil, err
			}
			home = u.HomeDir
		}
		state = filepath.Join(home, ".local", "state")
	}
	if err := os.MkdirAll(state, 0o700); err != nil {
		return nil, err
	}
	return OpenLog(filepath.Join(state, "gopherwood-mount.log"))
}

// OpenLog opens a file for appending.
func OpenLog(name string) (*os.File, error) {
	if info, err := os.Stat(name); err == nil && info.Mode()&os.ModeNamedPipe != 0 {
		if pipe, err := os.OpenFile(name, os.O_RDWR, 0); err == nil { // O_WRONLY would wait for a reader
			return pipe, nil
		}
	}
	return os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o640)
}
