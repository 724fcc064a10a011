package cliutil

import (
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"gopherwood/internal/platform/errclass"
	"gopherwood/internal/platform/logqueue"
)

// CodeError is an error with an exit code of its own. Without an inner one there is nothing to say.
type CodeError struct {
	Err    error
	Code   int
	Signal syscall.Signal // that has ended the command, or this program; 0: none
}

// Error implements error.
func (e *CodeError) Error() string {
	if e.Err == nil {
		return ""
	}
	return e.Err.Error()
}

// Unwrap returns the underlying error.
func (e *CodeError) Unwrap() error { return e.Err }

// Is says of an error without a text that it has been told.
func (e *CodeError) Is(target error) bool { return e.Err == nil && target == ErrReported }

// Report prints the error that has ended a command, unless the command has done so.
func Report(stderr io.Writer, err error) {
	if err != nil && !errors.Is(err, ErrReported) {
		logqueue.PrintFatal(stderr, "gopherwood: "+Explain(err))
	}
}

// Exit flushes the queued output and ends the process.
func Exit(code int) {
	logqueue.Flush()
	os.Exit(code)
}

// EndBySignal ends this process by the signal that has ended its command, so that a shell's loop around it ends, too, and a service
// manager knows. It returns if there was none, or if nothing can end this process so: the first one of a container.
func EndBySignal(err error) {
	e, ok := errors.AsType[*CodeError](err)
	if !ok || e.Signal != syscall.SIGINT && e.Signal != syscall.SIGTERM && e.Signal != syscall.SIGHUP { // others leave a core
		return
	}
	signal.Reset(e.Signal)
	logqueue.Flush()
	if syscall.Kill(os.Getpid(), e.Signal) == nil && os.Getpid() != 1 {
		time.Sleep(time.Second) // it is on its way
	}
}

// ErrUnhealthy is the outcome of doctor when something is wrong.
var ErrUnhealthy = errors.New("the ensemble is unhealthy")

// ErrUnsafeRestart is the outcome of check-restart when it refuses.
var ErrUnsafeRestart = errors.New("the restart is unsafe")

// LateError is a command whose time was over, with the reason for it that the servers gave.
type LateError struct {
	Err error
	Why string
}

// Error implements error.
func (e *LateError) Error() string { return e.Err.Error() }

// Unwrap returns the underlying error.
func (e *LateError) Unwrap() error { return e.Err }

// ErrAuthFlag is a malformed --auth.
var ErrAuthFlag = Usagef("--auth must be scheme:credentials, as in digest:user:password")

// ErrNoQuorum is the outcome of status when no server serves.
var ErrNoQuorum = errclass.Unavailable.New("no server of the ensemble is serving")

// ErrReported is the outcome of a command that has said itself what went wrong.
var ErrReported = errors.New("the error has already been reported")
