package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/logqueue"
	"gopherwood/internal/platform/watchdog"
)

// The exit codes of commands that run another one, as timeout(1) has them. Everything else is that one's own.
const (
	exitLate     = 124 // what it waits for has not come in time
	ExitOwn      = 125 // this program has failed, or had to stop the command
	exitCantRun  = 126
	ExitNotFound = 127
	ExitSignal   = 128 // and the signal's number
)

const childCodesHelp = `Exit codes: the command's own, or 128 plus the signal that killed it; 124 timed out waiting, 125 gopherwood
failed or stopped the command, 126 command not executable, 127 command not found.`

// ownError gives a failure of this program the code that no command has.
func ownError(err error) error {
	if _, ok := errors.AsType[*cliutil.CodeError](err); ok || err == nil {
		return err
	}
	return &cliutil.CodeError{Err: err, Code: ExitOwn}
}

// forwarded are the signals that a command gets that runs in this program's place.
var forwarded = []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2}

// catchSignals begins to catch them, but those that whoever has started this program has it ignore, as nohup(1) does.
func catchSignals() (caught chan os.Signal, stop func()) {
	caught = make(chan os.Signal, len(forwarded))
	wanted := slices.DeleteFunc(slices.Clone(forwarded), signal.Ignored)
	if len(wanted) > 0 {
		signal.Notify(caught, wanted...)
	}
	return caught, func() { signal.Stop(caught) }
}

// signalled is the error of a program that a signal has ended.
func signalled(s os.Signal) error {
	n, _ := s.(syscall.Signal)
	return &cliutil.CodeError{Code: ExitSignal + int(n), Signal: n}
}

// runChild runs a job to its end with the output of cmd, and stops it when ctx ends. Its error has the exit code.
// Signals reach the job's whole process group; what it leaves running is stopped, for nothing protects it any more.
func runChild(ctx context.Context, cmd *cobra.Command, job watchdog.Job, signals <-chan os.Signal) error {
	job.Stdin, job.Stdout, job.Stderr = cmp.Or[io.Reader](job.Stdin, os.Stdin), cmd.OutOrStdout(), cmd.ErrOrStderr()
	job.Warn = func(text string) { fmt.Fprintln(logqueue.For(job.Stderr), "gopherwood: "+text) }
	defer lendTerminal(&job)()
	status, err := job.Run(ctx, signals)
	start, notStarted := errors.AsType[*watchdog.StartError](err)
	switch {
	case notStarted && start.NotFound:
		return &cliutil.CodeError{Err: err, Code: ExitNotFound}
	case notStarted:
		return &cliutil.CodeError{Err: err, Code: exitCantRun}
	case err != nil:
		return ownError(err)
	case status.Signaled():
		if job.Foreground && status.Signal() == syscall.SIGINT { // Ctrl-C, which reaches all that a terminal has in the foreground
			_ = syscall.Kill(0, syscall.SIGINT)
		}
		return signalled(status.Signal())
	case status.ExitStatus() != 0:
		return &cliutil.CodeError{Code: status.ExitStatus()}
	}
	return nil
}

// lendTerminal gives the terminal, if this program has it for itself, to a command that is about to start, and returns what takes it
// back. The signals of job control do nothing meanwhile, neither here nor to the command: whoever stands still must not hold
// anything, and a command that asks at a terminal which it doesn't have gets an error.
func lendTerminal(job *watchdog.Job) (takeBack func()) {
	signal.Ignore(syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU)
	back := func() { signal.Reset(syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU) }
	tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return back // there is none
	}
	fd, own := int(tty.Fd()), syscall.Getpgrp()
	there, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	if err != nil || there != own || !isOwnTerminal(job.Stdout) { // it runs in the background, or others of a pipeline need it
		return func() { _ = tty.Close(); back() }
	}
	job.Foreground = true
	return func() {
		_ = unix.IoctlSetPointerInt(fd, unix.TIOCSPGRP, own) // a terminal that has gone needs nobody
		_ = tty.Close()
		back()
	}
}

// isOwnTerminal reports whether w is this program's controlling terminal.
func isOwnTerminal(w io.Writer) bool {
	out, ok := w.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetInt(int(out.Fd()), unix.TIOCGPGRP)
	return err == nil
}
