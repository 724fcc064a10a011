package arkcmd

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"gopherwood/internal/platform/cliutil"
)

// interruptGrace is how long an interrupted command may take to remove temporary files and end its session. It is used
// up only if a disk or the cluster does not respond; the session then expires by itself.
const interruptGrace = 750 * time.Millisecond

// runUntilSignal runs a command, and cancels its context at SIGINT, SIGTERM or SIGHUP. The error then makes the
// process end by that signal. Further signals do not cut the cleanup short: timeout(1) sends two.
func runUntilSignal(ctx context.Context, run func(context.Context) error) error {
	background := signal.Ignored(syscall.SIGINT) // as in a script's "command &"
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // nohup
		signal.Notify(signals, syscall.SIGHUP)
	}
	defer signal.Stop(signals)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()

	var received syscall.Signal
	select {
	case err := <-done:
		return err
	case s := <-signals:
		received = s.(syscall.Signal)
	}
	cancel()
	select {
	case <-done:
	case <-time.After(interruptGrace):
	}
	err := &cliutil.CodeError{Err: errors.New("interrupted"), Code: 128 + int(received)}
	if received != syscall.SIGINT || !background { // an ignored signal cannot end the process
		err.Signal = received
	}
	return err
}
