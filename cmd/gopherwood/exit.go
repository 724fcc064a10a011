package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"os"
	"strings"
	"syscall"

	"github.com/spf13/pflag"

	"gopherwood/ark"
	"gopherwood/client"
	"gopherwood/replica"
	"gopherwood/replica/admin"
	"gopherwood/zk"
)

// The exit codes that a script can rely on.
const (
	exitOK         = 0
	exitOther      = 1
	exitUsage      = 2
	exitNoNode     = 3
	exitExists     = 4
	exitNoAuth     = 5
	exitBadVersion = 6
	exitNotEmpty   = 7
	exitNoServer   = 8
	exitNotLeader  = 9  // cluster: none of the servers that were asked leads
	exitRefused    = 10 // cluster: the ensemble refuses it as things stand
	exitUnhealthy  = 11 // cluster doctor: something is wrong
)

// exitCodesHelp ends the help of every command that talks to a server.
const exitCodesHelp = `Exit codes: 0 done, 1 any other failure, 2 wrong usage, 3 no such node, 4 the node exists, 5 not authorised, 6 the version differs,
7 the node has children, 8 cannot connect, no quorum, or no answer in time.`

// usageError is a mistake on the command line.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// exitCode is the process's exit code for the error of a command.
func exitCode(err error) int {
	if err == nil {
		return exitOK
	}
	if e, ok := errors.AsType[*codeError](err); ok {
		return e.code
	}
	if _, ok := errors.AsType[usageError](err); ok {
		return exitUsage
	}
	for _, c := range []struct {
		is   error
		code int
	}{
		{zk.ErrNoNode, exitNoNode},
		{zk.ErrNodeExists, exitExists},
		{zk.ErrNoAuth, exitNoAuth},
		{zk.ErrAuthFailed, exitNoAuth},
		{zk.ErrBadVersion, exitBadVersion},
		{zk.ErrNotEmpty, exitNotEmpty},
		{zk.ErrBadArguments, exitUsage},
		{zk.ErrConnectionLoss, exitNoServer},
		{zk.ErrSessionExpired, exitNoServer},
		{context.DeadlineExceeded, exitNoServer},
		{errNoQuorum, exitNoServer},
		{replica.ErrDataLoss, exitRefused},
		{errUnhealthy, exitUnhealthy},
		{fs.ErrNotExist, exitNoNode},
		{syscall.ENOTEMPTY, exitNotEmpty}, // which is an fs.ErrExist, too
		{fs.ErrExist, exitExists},
		{ark.ErrUnknown, exitNoServer},
		{ark.ErrNoDisks, exitNoServer},
	} {
		if errors.Is(err, c.is) {
			return c.code
		}
	}
	if _, ok := errors.AsType[*client.ConnectError](err); ok {
		return exitNoServer
	}
	if e, ok := errors.AsType[*admin.Error](err); ok {
		return adminExitCode(e)
	}
	if _, ok := errors.AsType[*net.OpError](err); ok {
		return exitNoServer
	}
	return exitOther
}

// explain is the error in one line for the person at the terminal: without the names of our packages, and with the
// words that help.
func explain(err error) string {
	s := err.Error()
	late, known := errors.AsType[*lateError](err)
	if e, ok := errors.AsType[*client.Error](err); ok && errors.Is(err, context.DeadlineExceeded) {
		why := "no answer in time (no quorum?)"
		if known {
			why = "no answer in time: " + late.why
		}
		s = strings.Replace(s, e.Cause.Error(), why, 1)
	} else if known {
		s = "no session in time: " + late.why
	}
	for _, late := range []error{context.DeadlineExceeded, os.ErrDeadlineExceeded} {
		s = strings.ReplaceAll(s, late.Error(), "no answer in time")
	}
	if _, ok := errors.AsType[*url.Error](err); ok && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)) {
		s += ": it hung up without an answer; --admin takes the admin ports of servers, not those for clients"
	}
	if _, ok := errors.AsType[*pflag.NotExistError](err); ok {
		s += "; --help lists the flags"
	}
	for _, prefix := range []string{"client: ", "recipe: ", "zk: ", "bench: ", "admin: ", "replica: ", "raftlog: ", "zkdata: ", "ark: "} {
		s = strings.ReplaceAll(s, prefix, "")
	}
	return strings.Join(strings.Fields(s), " ")
}
