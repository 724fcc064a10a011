package watchdog

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// firstExtraFile is the descriptor of the first of exec.Cmd's ExtraFiles.
const firstExtraFile = 3

// spawn starts the watchdog, and returns the socket to it.
func (j *Job) spawn() (*exec.Cmd, *os.File, error) {
	path, err := executable()
	if err != nil {
		return nil, nil, err
	}
	own, theirs, err := socketPair()
	if err != nil {
		return nil, nil, err
	}
	files := append(inheritedFiles(), theirs)
	cmd := &exec.Cmd{
		Path: path, Args: []string{processName, strconv.Itoa(firstExtraFile + len(files) - 1)},
		Env: append(os.Environ(), j.Env...), Stdin: j.Stdin, Stdout: j.Stdout, Stderr: j.Stderr, ExtraFiles: files,
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true}, // what suspends or kills the caller's group must not reach it
		WaitDelay:   j.Grace,
	}
	err = cmd.Start()
	for _, f := range files {
		_ = f.Close() // they are copies
	}
	if err != nil {
		_ = own.Close()
		return nil, nil, err
	}
	return cmd, own, nil
}

// executable is this program's file.
func executable() (string, error) {
	if _, err := os.Stat(ownExecutable); err == nil {
		return ownExecutable, nil
	}
	if path, err := os.Executable(); err == nil {
		return path, nil
	}
	return exec.LookPath(os.Args[0])
}

func socketPair() (a, b *os.File, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	syscall.CloseOnExec(fds[0])
	syscall.CloseOnExec(fds[1])
	return os.NewFile(uintptr(fds[0]), "watchdog"), os.NewFile(uintptr(fds[1]), "caller"), nil
}

// inheritedFiles are copies of the descriptors from 3 on that the caller's parent has opened for the command, as in "3>log".
// The socket goes behind them, so that it replaces none.
func inheritedFiles() (files []*os.File) {
	for fd := uintptr(firstExtraFile); ; fd++ {
		if flags, err := unix.FcntlInt(fd, unix.F_GETFD, 0); err != nil || flags&unix.FD_CLOEXEC != 0 {
			return files
		}
		dup, err := unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, firstExtraFile)
		if err != nil {
			return files
		}
		files = append(files, os.NewFile(uintptr(dup), "inherited"))
	}
}
