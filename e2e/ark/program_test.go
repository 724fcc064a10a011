package ark

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
)

// shell runs the program as a user does, in a directory of its own.
type shell struct {
	*testing.T
	path string
	dir  string
	env  []string
}

func newShell(t *testing.T, env ...string) *shell {
	t.Helper()
	path, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		t.Fatal(err)
	}
	return &shell{t, path, t.TempDir(), env}
}

func (s *shell) command(ctx context.Context, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, s.path, append([]string{"ark"}, args...)...)
	c.Dir, c.Env = s.dir, append(os.Environ(), s.env...)
	ensemble.EndWithParent(c)
	return c
}

// run returns what a command prints, errors too, and its exit code.
func (s *shell) run(args ...string) (out string, code int) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), poll.Scale(stepLimit))
	defer cancel()
	b, err := s.command(ctx, args...).CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) || ctx.Err() != nil {
		s.Fatalf("ark %s: %v %v", strings.Join(args, " "), err, ctx.Err())
	}
	if exit != nil {
		code = exit.ExitCode()
	}
	return string(b), code
}

// ok runs a command that has to work.
func (s *shell) ok(args ...string) string {
	s.Helper()
	out, code := s.run(args...)
	if code != 0 {
		s.Fatalf("ark %s: exit code %d, and it prints: %s", strings.Join(args, " "), code, out)
	}
	return out
}

// refused runs a command that has to fail with a code, and to say why in one line.
func (s *shell) refused(code int, why string, args ...string) {
	s.Helper()
	out, got := s.run(args...)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	if last := lines[len(lines)-1]; got != code || !strings.Contains(last, why) {
		s.Errorf("ark %s: exit code %d instead of %d, or this doesn't say %q: %s", strings.Join(args, " "), got, code, why, out)
	}
}

// lines collects what a running program prints.
type lines struct {
	buf  bytes.Buffer
	news chan string
}

// Write implements io.Writer.
func (l *lines) Write(p []byte) (int, error) {
	l.buf.Write(p)
	for {
		line, err := l.buf.ReadString('\n')
		if err != nil {
			l.buf.WriteString(line)
			return len(p), nil
		}
		l.news <- strings.TrimSpace(line)
	}
}

// await returns the first line that has something in it.
func (l *lines) await(t *testing.T, what string) string {
	t.Helper()
	limit := time.After(poll.Scale(stepLimit))
	var before []string
	for {
		select {
		case line := <-l.news:
			if strings.Contains(line, what) {
				return line
			}
			before = append(before, line)
		case <-limit:
			t.Fatalf("no line has %q in it: %q", what, before)
		}
	}
}

// cluster runs a command of gopherwood cluster that has to end with a code, and to print something.
func (s *shell) cluster(code int, says string, args ...string) {
	s.Helper()
	c := s.command(s.Context(), args...)
	c.Args[1] = "cluster"
	if out, _ := c.CombinedOutput(); c.ProcessState.ExitCode() != code || !strings.Contains(string(out), says) {
		s.Errorf("cluster %q: %v, want %d and %q: %s", args, c.ProcessState, code, says, out)
	}
}

// prints runs a command that has to end with a code, and to print something.
func (s *shell) prints(code int, says string, args ...string) {
	s.Helper()
	if out, got := s.run(args...); got != code || !strings.Contains(out, says) {
		s.Errorf("ark %q: exit code %d, want %d and %q: %s", args, got, code, says, out)
	}
}
