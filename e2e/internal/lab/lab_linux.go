// Package lab drives the scripts in deploy/lab, which run Kubernetes, systemd or Docker in namespaces of their own.
package lab

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/e2e/internal/ensemble"
)

// Lab is a running lab.
type Lab struct {
	script, root, state string
	network             *os.File
	guard               *exec.Cmd // takes the lab down when alive is closed
	alive               io.Closer
}

// Up starts the lab of a script in deploy/lab, with its state in a new temporary directory.
func Up(script string, args ...string) (*Lab, error) {
	root, err := ensemble.Root()
	if err != nil {
		return nil, err
	}
	l := &Lab{script: filepath.Join(root, "deploy", "lab", script), root: root}
	if l.state, err = os.MkdirTemp("", "lab"); err != nil {
		return nil, err
	}
	if err := l.startGuard(); err != nil {
		return nil, err
	}
	if err := l.up(args); err != nil {
		l.Down()
		return nil, err
	}
	return l, nil
}

// startGuard makes sure that the lab goes down even if the test is interrupted, times out or is killed.
func (l *Lab) startGuard() (err error) {
	const script = `trap '' HUP INT QUIT TERM PIPE; read -r _; "$0" down && rm -rf --one-file-system "$LAB_STATE"`
	l.guard = exec.Command("sh", "-c", script, l.script)
	l.guard.Env, l.guard.Stderr = l.Command().Env, os.Stderr
	if l.alive, err = l.guard.StdinPipe(); err != nil {
		return err
	}
	return l.guard.Start()
}

func (l *Lab) up(args []string) error {
	if err := os.Chmod(l.state, 0o755); err != nil {
		return err
	}
	if _, err := l.Do(nil, append([]string{"up"}, args...)...); err != nil {
		return err
	}
	pid, err := l.Do(nil, "pid")
	if err != nil {
		return err
	}
	l.network, err = os.Open("/proc/" + strings.TrimSpace(pid) + "/ns/net")
	return err
}

// Command returns a call of the lab's script, in the project's root.
func (l *Lab) Command(args ...string) *exec.Cmd {
	cmd := exec.Command(l.script, args...)
	cmd.Dir, cmd.Env = l.root, append(os.Environ(), "LAB_STATE="+l.state)
	return cmd
}

// Do calls the lab's script, and returns its output and its error output.
func (l *Lab) Do(stdin io.Reader, args ...string) (string, error) {
	var out bytes.Buffer
	cmd := l.Command(args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, &out, &out
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("%s %s: %w\n%s", filepath.Base(l.script), strings.Join(args, " "), err, &out)
	}
	return out.String(), nil
}

// Dial connects to an IP address and port from the lab's network namespace.
func (l *Lab) Dial(network, address string, timeout time.Duration) (conn net.Conn, err error) {
	if host, _, _ := net.SplitHostPort(address); net.ParseIP(host) == nil {
		return nil, fmt.Errorf("%s is not an IP address and port; a name would be looked up outside the lab", address)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		if err = unix.Setns(int(l.network.Fd()), unix.CLONE_NEWNET); err == nil {
			conn, err = net.DialTimeout(network, address, timeout)
		}
	}()
	<-done
	return conn, err
}

// Down ends all of the lab's processes and deletes its state.
func (l *Lab) Down() {
	if l.network != nil {
		_ = l.network.Close()
	}
	if err := errors.Join(l.alive.Close(), l.guard.Wait()); err != nil {
		fmt.Fprintln(os.Stderr, "the lab did not go down:", err)
	}
}
