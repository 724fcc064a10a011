package ark

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// job is a program that runs beside a test. Calls that may block in a mount are made by jobs, so that the test can give up on
// them, and so that the processes that other tests start do not inherit their descriptors.
type job struct {
	*exec.Cmd
	input  io.WriteCloser
	output string        // the file with what it prints
	ended  chan struct{} // closed after err and end are set
	err    error
	end    time.Time
}

// begin starts a program, which is killed when the test ends.
func (f *fleet) begin(name string, args ...string) *job {
	f.Helper()
	j := &job{Cmd: tool(f.Context(), name, args...), output: filepath.Join(f.TempDir(), "output"), ended: make(chan struct{})}
	out, err := os.Create(j.output)
	f.must(err)
	defer out.Close()
	j.Stdout, j.Stderr = out, out
	j.input, err = j.StdinPipe()
	f.must(err, j.Start())
	go func() {
		defer close(j.ended)
		j.err = j.Wait()
		j.end = time.Now()
	}()
	return j
}

func (j *job) isRunning() bool {
	select {
	case <-j.ended:
		return false
	default:
		return true
	}
}

// said returns what the job has printed so far.
func (j *job) said() string {
	out, _ := os.ReadFile(j.output) // then there is nothing
	return strings.TrimSpace(string(out))
}

func (j *job) String() string {
	out := j.said()
	return fmt.Sprintf("%q, which has printed %q", j.Args, out[max(0, len(out)-toolTail):])
}

// awaitOutput waits until a job has printed something.
func (f *fleet) awaitOutput(j *job, what string) {
	f.Helper()
	f.until("a program prints "+what, func() (bool, string) { return !j.isRunning() || strings.Contains(j.said(), what), j.String() })
	if !strings.Contains(j.said(), what) {
		f.Fatalf("%v, has ended without printing %q: %v", j, what, j.err)
	}
}

// outcome waits for the end of a job, and returns its error.
func (f *fleet) outcome(j *job) error {
	f.Helper()
	f.until("a program ends", func() (bool, string) { return !j.isRunning(), j.String() })
	if j.err != nil {
		return fmt.Errorf("%v: %w", j, j.err)
	}
	return nil
}

// result waits for a job that has to succeed, and returns what it has printed.
func (f *fleet) result(j *job) string {
	f.Helper()
	f.must(f.outcome(j))
	return j.said()
}

// failsWith waits for a job that has to fail with a message.
func (f *fleet) failsWith(j *job, message string) {
	f.Helper()
	if err := f.outcome(j); err == nil || !strings.Contains(j.said(), message) {
		f.Errorf("%v, has ended with %v; want %q", j, j.err, message)
	}
}

// awaitBlocked waits until a job has been in the same system call for a while, waiting for a mount.
func (f *fleet) awaitBlocked(j *job) {
	f.Helper()
	var last string
	since := time.Now()
	f.until("a program is blocked", func() (bool, string) {
		call, _ := os.ReadFile(fmt.Sprintf("/proc/%d/syscall", j.Process.Pid)) // then it has ended
		if string(call) != last || strings.HasPrefix(last, "running") {
			last, since = string(call), time.Now()
		}
		return !j.isRunning() || time.Since(since) > blockedAfter, j.String()
	})
	if !j.isRunning() {
		f.Fatalf("%v, has ended with %v instead of waiting", j, j.err)
	}
}
