package cliutil

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"gopherwood/internal/platform/errclass"
	"gopherwood/internal/platform/logqueue"
)

// The exit codes that a script can rely on.
const (
	ExitOK         = 0
	ExitOther      = 1
	ExitUsage      = 2
	ExitNoNode     = 3
	ExitExists     = 4
	ExitNoAuth     = 5
	ExitBadVersion = 6
	ExitNotEmpty   = 7
	ExitNoServer   = 8
	ExitNotLeader  = 9  // cluster: none of the servers that were asked leads
	ExitRefused    = 10 // cluster: the ensemble refuses it as things stand
	ExitUnhealthy  = 11 // cluster doctor: something is wrong
	ExitNoHistory  = 12 // history does not have what was asked for
)

// ExitCodesHelp ends the help of every command that talks to a server.
const ExitCodesHelp = `Exit codes: 0 success, 1 other failure, 2 usage error, 3 no such znode, 4 znode exists, 5 not authorized, 6
version mismatch, 7 znode has children, 8 cannot connect, no quorum, or timed out.`

// UsageError is a mistake on the command line.
type UsageError struct{ Err error }

// Error implements error.
func (e UsageError) Error() string { return e.Err.Error() }

// Unwrap returns the underlying error.
func (e UsageError) Unwrap() error { return e.Err }

// Usagef formats a UsageError.
func Usagef(format string, args ...any) error { return UsageError{Err: fmt.Errorf(format, args...)} }

// ExitCode is the process's exit code for the error of a command.
func ExitCode(err error) int {
	if err == nil {
		return ExitOK
	}
	if e, ok := errors.AsType[*CodeError](err); ok {
		return e.Code
	}
	if _, ok := errors.AsType[UsageError](err); ok {
		return ExitUsage
	}
	for _, c := range []struct {
		is   error
		code int
	}{
		{errclass.NotFound, ExitNoNode},
		{errclass.Exists, ExitExists},
		{errclass.Denied, ExitNoAuth},
		{errclass.VersionMismatch, ExitBadVersion},
		{errclass.NotEmpty, ExitNotEmpty},
		{errclass.Invalid, ExitUsage},
		{errclass.Unavailable, ExitNoServer},
		{context.DeadlineExceeded, ExitNoServer},
		{errclass.NotLeader, ExitNotLeader},
		{errclass.Refused, ExitRefused},
		{ErrUnhealthy, ExitUnhealthy},
		{ErrUnsafeRestart, ExitUnhealthy},
		{fs.ErrNotExist, ExitNoNode},
		{syscall.ENOTEMPTY, ExitNotEmpty}, // which is an fs.ErrExist, too
		{fs.ErrExist, ExitExists},
		{errclass.NoHistory, ExitNoHistory},
	} {
		if errors.Is(err, c.is) {
			return c.code
		}
	}
	if _, ok := errors.AsType[*net.OpError](err); ok {
		return ExitNoServer
	}
	return ExitOther
}

// Explain is the error in one line for the person at the terminal: without the names of our packages, and with the
// words that help.
func Explain(err error) string {
	s := err.Error()
	late, known := errors.AsType[*LateError](err)
	if e, ok := errors.AsType[errclass.Request](err); ok && errors.Is(err, context.DeadlineExceeded) {
		why := "timed out (no quorum?)"
		if known {
			why = "timed out: " + late.Why
		}
		s = strings.Replace(s, e.Error(), e.Path+": "+why, 1)
	} else if known {
		s = "timed out creating a session: " + late.Why
	}
	if _, ok := errors.AsType[*url.Error](err); ok && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)) {
		s += ": connection closed without a response; --admin takes admin ports, not client ports"
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		s += "; to accept a connection without TLS, also for a password, write http:// in --admin"
	}
	if _, ok := errors.AsType[*pflag.NotExistError](err); ok {
		s += "; --help lists the flags"
	}
	return tidy(s, err)
}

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
