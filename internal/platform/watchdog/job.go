package watchdog

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"
)

// Job is a command to run under a watchdog.
type Job struct {
	Args           []string
	Env            []string // in addition to this process's
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	// Grace is the time from SIGTERM to SIGKILL.
	Grace time.Duration
	// Descendants extends signals and stopping from the command's process group to all that it has started.
	Descendants bool
	// Foreground gives the command the terminal that Stdout is.
	Foreground bool
	// Lease, if not nil, says how much longer the command may run. It is asked repeatedly; the last answer is enforced.
	Lease func() time.Duration
	// Ended, if not nil, is called when the command has ended, before what it has left running is stopped.
	Ended func()
	// Warn, if not nil, is told of processes that cannot be stopped.
	Warn func(string)
}

// ErrExpired says that the command was stopped, or not started, because its lease had ended.
var ErrExpired = errors.New("the lease was not renewed in time")

// StartError says that the command could not be started.
type StartError struct {
	Text     string
	NotFound bool // there is no such command
}

// Error implements error.
func (e *StartError) Error() string { return e.Text }

// Run runs the command, passes signals on to it, and stops it when ctx ends. It returns when the command has ended and what
// that has left running is stopped. A process runs one Job with Descendants at a time.
func (j *Job) Run(ctx context.Context, signals <-chan os.Signal) (syscall.WaitStatus, error) {
	var orphans tree
	if j.Descendants {
		orphans = tree{strangers: ownChildren(), descendants: adoptOrphans(true)}
		defer adoptOrphans(false)
	}
	cmd, socket, err := j.spawn()
	if err != nil {
		return 0, fmt.Errorf("cannot start the command's watchdog: %w", err)
	}
	defer socket.Close()
	l := &leash{Job: j, dog: cmd.Process, orders: gob.NewEncoder(socket)}
	l.send(plan{Args: j.Args, Grace: j.Grace, Descendants: j.Descendants, Foreground: j.Foreground, Lease: j.leaseEnd()})
	last := l.follow(ctx, signals, receive[report](gob.NewDecoder(socket)))
	if !last.Done {
		orphans.group = last.Group
		last.Survived = !l.takeOver(&orphans)
	}
	_ = cmd.Wait() // the report has the outcome
	if last.Survived {
		j.warn("some processes of the command could not be killed, and are still running")
	}
	return last.outcome()
}

// leaseEnd reads the clock first, so that a pause in between shortens the lease.
func (j *Job) leaseEnd() instant {
	if j.Lease == nil {
		return 0
	}
	at := now()
	return at + j.Lease()
}

func (j *Job) warn(text string) {
	if j.Warn != nil {
		j.Warn(text)
	}
}

func (r *report) outcome() (syscall.WaitStatus, error) {
	switch {
	case r.Failure != "":
		return 0, &StartError{r.Failure, r.NotFound}
	case r.Expired:
		return 0, ErrExpired
	case r.Ended:
		return r.Status, nil
	case r.Done:
		return 0, errors.New("the command could not be stopped")
	}
	return 0, errors.New("the command's watchdog has died, so the command was stopped")
}
