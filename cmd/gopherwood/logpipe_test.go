package main

import (
	"bufio"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
)

// fullPipe returns a pipe that blocks every write until it is read.
func fullPipe(t *testing.T) (r, w *os.File) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.Close(), w.Close() })
	fd := int(w.Fd())
	for err = syscall.SetNonblock(fd, true); err == nil; {
		_, err = syscall.Write(fd, []byte(strings.Repeat("\n", 512)))
	}
	if !errors.Is(err, syscall.EAGAIN) || syscall.SetNonblock(fd, false) != nil {
		t.Fatal("cannot fill the pipe:", err)
	}
	return r, w
}

// startWithOutput starts the program, and kills it if it hangs.
func startWithOutput(t *testing.T, c *container, output *os.File, args ...string) *exec.Cmd {
	cmd := c.command("", append([]string{"gopherwood"}, args...)...)
	cmd.Stdout, cmd.Stderr = output, output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	hung := time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() })
	t.Cleanup(func() { hung.Stop(); _ = cmd.Process.Kill() })
	return cmd
}

// serveWithOutput returns a server that is ready, and its client and admin addresses.
func serveWithOutput(t *testing.T, c *container, output *os.File, flags ...string) (_ *exec.Cmd, client, admin string) {
	socket := testenv.SocketPath(t)
	news := clitest.ListenAsSystemd(t, socket)
	c.env = append(c.env, "NOTIFY_SOCKET="+socket)
	client, admin = clitest.UnusedPort(t), clitest.UnusedPort(t)
	cmd := startWithOutput(t, c, output, append([]string{"serve", "--data-dir", t.TempDir(),
		"--client-address", "127.0.0.1", "--client-port", client,
		"--admin-address", "127.0.0.1", "--admin-port", admin}, flags...)...)
	news.Until("READY=1")
	return cmd, "127.0.0.1:" + client, "127.0.0.1:" + admin
}

func TestLogPipeIsFull(t *testing.T) {
	c := newContainer(t)
	_, w := fullPipe(t)
	unread := filepath.Join(t.TempDir(), "audit")
	if err := syscall.Mkfifo(unread, 0o600); err != nil {
		t.Fatal(err)
	}
	invalid := startWithOutput(t, c, w, "serve", "--log-level", "invalid")
	server, client, _ := serveWithOutput(t, c, w, "--audit-log", unread)
	if out, err := c.command("", "gopherwood", "create", "--server", client, "/a").CombinedOutput(); err != nil {
		t.Errorf("create: %v: %s", err, out)
	}
	if err := errors.Join(server.Process.Signal(syscall.SIGTERM), server.Wait()); err != nil {
		t.Errorf("stopping the server: %v", err)
	}
	if err := invalid.Wait(); invalid.ProcessState.ExitCode() != 2 {
		t.Errorf("an invalid configuration ended with %v, want status 2", err)
	}
}

func TestLogPipeIsReadAgain(t *testing.T) {
	r, w := fullPipe(t)
	server, _, _ := serveWithOutput(t, newContainer(t), w)
	if err := errors.Join(w.Close(), server.Process.Signal(syscall.SIGTERM)); err != nil {
		t.Fatal(err)
	}
	var last string
	for lines := bufio.NewScanner(r); lines.Scan(); {
		last = lines.Text()
	}
	if err := server.Wait(); err != nil || !strings.Contains(last, "msg=stopped") {
		t.Errorf("the server ended with %v, and its last line is %q", err, last)
	}
}

func TestLogPipeIsClosed(t *testing.T) {
	c := newContainer(t)
	r, w := fullPipe(t)
	_ = r.Close()
	server, client, admin := serveWithOutput(t, c, w)
	dropped := regexp.MustCompile(`\nlog_lines_dropped [1-9]`)
	poll.Until(t, "the metrics count dropped lines", func() bool {
		return dropped.MatchString(metricsOf(t, http.DefaultClient, "http://"+admin))
	})
	ls := startWithOutput(t, c, w, "ls", "--server", client, "/")
	if err := ls.Wait(); ls.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGPIPE {
		t.Errorf("a short command ended with %v, want SIGPIPE", err)
	}
	lock := startWithOutput(t, c, w, "lock", "--server", client, "/lock", "--", "/bin/echo")
	if err := lock.Wait(); lock.ProcessState.ExitCode() != 128+int(syscall.SIGPIPE) {
		t.Errorf("lock ended with %v, want the status for its child's SIGPIPE", err)
	}
	if err := errors.Join(server.Process.Signal(syscall.SIGTERM), server.Wait()); err != nil {
		t.Errorf("stopping the server: %v", err)
	}
}
