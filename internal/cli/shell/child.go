package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"gopherwood/internal/cli/cliutil"
)

// The exit codes of commands that run another one, as timeout(1) has them. Everything else is that one's own.
const (
	exitLate     = 124 // what it waits for has not come in time
	ExitOwn      = 125 // this program has failed, or had to stop the command
	exitCantRun  = 126
	ExitNotFound = 127
	ExitSignal   = 128 // and the signal's number
)

const childCodesHelp = `The exit code is the command's own, or 128 and the number of the signal that has ended it; 124: not in time, 125: gopherwood itself has
failed, or has stopped the command, 126: the command can't be run, 127: there is no such command.`

// ownError gives a failure of this program the code that no command has.
func ownError(err error) error {
	if _, ok := errors.AsType[*cliutil.CodeError](err); ok || err == nil {
		return err
	}
	return &cliutil.CodeError{Err: err, Code: ExitOwn}
}

// child is a command that this program runs, in a process group of its own. Signals reach all of that; what it leaves running is
// stopped, for nothing protects it any more.
type child struct {
	args     []string
	env      []string  // besides this process's own
	in       io.Reader // nil: this process's standard input
	out, err io.Writer
	grace    time.Duration // from SIGTERM to SIGKILL, when it has to end
	ended    func()        // is called when it has, before what it has left running is stopped; nil: nothing

	deadline time.Time // for all of the group; zero: there is none yet
	lent     bool      // it has the terminal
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

// run runs the command to its end, and stops it when ctx ends. Its error has the exit code.
func (c *child) run(ctx context.Context, signals <-chan os.Signal) error {
	runtime.LockOSThread() // dieWithParent means this thread
	defer runtime.UnlockOSThread()
	cmd := exec.Command(c.args[0], c.args[1:]...)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = append(os.Environ(), c.env...), c.in, c.out, c.err
	if c.in == nil {
		cmd.Stdin = os.Stdin
	}
	cliutil.DieWithParent(cmd)
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Setpgid = true
	cmd.WaitDelay = c.grace
	defer c.lendTerminal(cmd.SysProcAttr)()
	if err := cmd.Start(); err != nil {
		code := exitCantRun
		if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
			code = ExitNotFound
		}
		return &cliutil.CodeError{Err: err, Code: code}
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	group := -cmd.Process.Pid
	defer c.watchdog(group)()
	defer c.clear(group)
	var kill <-chan time.Time
	stop := ctx.Done()
	for {
		select {
		case err := <-ended:
			if c.ended != nil {
				c.ended()
			}
			return c.outcome(err)
		case s := <-signals:
			n, _ := s.(syscall.Signal)
			_ = syscall.Kill(group, n) // it may have ended just now
		case <-stop:
			stop, c.deadline = nil, time.Now().Add(c.grace)
			if err := syscall.Kill(group, syscall.SIGTERM); errors.Is(err, syscall.EPERM) {
				fmt.Fprintln(c.err, "gopherwood: the command has to stop, and this program may not stop it: it runs for another user")
			}
			_ = syscall.Kill(group, syscall.SIGCONT) // one that stands still hears nothing
			kill = time.After(c.grace)
		case <-kill:
			_ = syscall.Kill(group, syscall.SIGKILL)
		}
	}
}

// watchdogScript waits for a line, and stops a process group if there is none: whoever was to write it was killed.
const watchdogScript = `read -r line || { kill -s TERM -- "$1"; sleep "$2"; kill -s KILL -- "$1"; }`

// watchdog starts a small shell that stops the command and all that it has started if this program is killed: otherwise they would
// go on without what they need. Where there is no sh the kernel stops the command alone (dieWithParent).
func (c *child) watchdog(group int) (stop func()) {
	dog := exec.Command("sh", "-c", watchdogScript, "sh", strconv.Itoa(group), strconv.FormatFloat(c.grace.Seconds(), 'f', 3, 64))
	dog.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	line, err := dog.StdinPipe()
	if err != nil || dog.Start() != nil {
		return func() {}
	}
	return func() {
		_, _ = io.WriteString(line, "\n") // one that has gone has nothing to do
		_ = dog.Wait()
	}
}

// clear ends what is left of the command's process group.
func (c *child) clear(group int) {
	if syscall.Kill(group, syscall.SIGTERM) != nil {
		return // nobody, or nobody who can be stopped
	}
	if c.deadline.IsZero() {
		c.deadline = time.Now().Add(c.grace)
	}
	for ; time.Now().Before(c.deadline); time.Sleep(groupPoll) {
		for pid := 1; pid > 0; { // the first process of a container is the parent of all orphans
			pid, _ = syscall.Wait4(group, nil, syscall.WNOHANG, nil)
		}
		if syscall.Kill(group, 0) != nil {
			return
		}
	}
	_ = syscall.Kill(group, syscall.SIGKILL)
}

// groupPoll is how often it is looked whether a process group has ended.
const groupPoll = 5 * time.Millisecond

// outcome is the exit code of a command that has run.
func (c *child) outcome(err error) error {
	if errors.Is(err, exec.ErrWaitDelay) { // it has ended, and somebody else has its output open
		err = nil
	}
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return ownError(err)
	}
	if s, ok := exit.Sys().(syscall.WaitStatus); ok && s.Signaled() {
		if c.lent && s.Signal() == syscall.SIGINT { // Ctrl-C, which reaches all that a terminal has in the foreground
			_ = syscall.Kill(0, syscall.SIGINT)
		}
		return signalled(s.Signal())
	}
	return &cliutil.CodeError{Code: exit.ExitCode()}
}

// lendTerminal gives the terminal, if this program has it for itself, to a command that is about to start, and returns what takes it
// back. The signals of job control do nothing meanwhile, neither here nor to the command: whoever stands still must not hold
// anything, and a command that asks at a terminal which it doesn't have gets an error.
func (c *child) lendTerminal(a *syscall.SysProcAttr) (takeBack func()) {
	signal.Ignore(syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU)
	back := func() { signal.Reset(syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU) }
	tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return back // there is none
	}
	fd, own := int(tty.Fd()), syscall.Getpgrp()
	there, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	if err != nil || there != own || !term.IsTerminal(int(os.Stdout.Fd())) { // it runs in the background, or others of a pipeline need it
		return func() { _ = tty.Close(); back() }
	}
	a.Foreground, a.Ctty, c.lent = true, fd, true
	return func() {
		_ = unix.IoctlSetPointerInt(fd, unix.TIOCSPGRP, own) // a terminal that has gone needs nobody
		_ = tty.Close()
		back()
	}
}
