package logqueue

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// DroppedHelp is the help text of the metrics that export Dropped.
const DroppedHelp = "Log lines dropped because the output was blocked or failing."

var (
	// Stderr is the queue of standard error.
	Stderr = &Queue{out: descriptor(unix.Stderr)}
	stdout = &Queue{out: descriptor(unix.Stdout)}

	protected atomic.Bool
)

// Protect declares this process long-running. From then on SIGPIPE does not end it, and PrintFatal and the default
// loggers of log and slog, which libraries use, write to Stderr. Child processes are not affected.
func Protect() {
	if !protected.Swap(true) {
		signal.Notify(make(chan os.Signal, 1), unix.SIGPIPE) // unlike Ignore, this is not inherited
		log.SetOutput(Stderr)
	}
}

// For returns the queue of w if that is os.Stdout or os.Stderr, and otherwise w.
func For(w io.Writer) io.Writer {
	switch w {
	case os.Stdout:
		return stdout
	case os.Stderr:
		return Stderr
	}
	return w
}

// Dropped returns the number of lines that this process has dropped.
func Dropped() int64 { return stdout.dropped.Load() + Stderr.dropped.Load() }

// Flush waits a bounded time for the queued lines and drops the rest, so that there is room for the next line. Call it
// before the process exits or executes another program.
func Flush() {
	var wg sync.WaitGroup
	wg.Go(stdout.flush)
	Stderr.flush()
	wg.Wait()
}

// PrintFatal prints the error that ends the process, even if the queue is full. Flush must follow. Without Protect it
// waits for w, as a short command should.
func PrintFatal(w io.Writer, line string) {
	Stderr.flush()
	if protected.Load() {
		w = For(w)
	}
	fmt.Fprintln(w, line)
}

// Redirect calls change, which points the standard descriptors elsewhere. Earlier lines go to the former outputs, and
// a write that is blocked on one of those does not hold up later lines.
func Redirect(change func() error) error {
	Flush()
	defer stdout.replaceWriter()
	defer Stderr.replaceWriter()
	return change()
}

// descriptor writes without package os, which ends the process if a standard stream is a broken pipe, and which holds
// a lock during a blocked write.
type descriptor int

// Write implements io.Writer.
func (d descriptor) Write(p []byte) (written int, err error) {
	for written < len(p) {
		switch n, err := unix.Write(int(d), p[written:]); {
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EAGAIN): // another process has made the pipe non-blocking
			_, _ = unix.Poll([]unix.PollFd{{Fd: int32(d), Events: unix.POLLOUT}}, -1) // the next write reports errors
		case err != nil:
			return written, err
		case n == 0:
			return written, io.ErrShortWrite
		default:
			written += n
		}
	}
	return written, nil
}
