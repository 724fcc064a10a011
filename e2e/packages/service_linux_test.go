package packages

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/coreos/go-systemd/v22/unit"

	"gopherwood/e2e/internal/ensemble"
)

// patience bounds the start of a server, and its end.
const patience = 30 * time.Second

// service is a server that was started as systemd starts it.
type service struct {
	t     *testing.T
	cmd   *exec.Cmd
	log   lockedBuffer
	tells *net.UnixConn
	ended chan struct{}
}

// lockedBuffer takes what a process prints while the test reads it.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// start starts gopherwood.service.
func (s *system) start() *service {
	s.t.Helper()
	return s.startUnit("gopherwood.service")
}

// startUnit runs the command line of a unit, as its user, with its environment and folders.
func (s *system) startUnit(name string) *service {
	s.t.Helper()
	at := "/usr/lib/systemd/system/" + name
	if !s.has(at) {
		at = "/usr/local/lib/systemd/system/" + name
	}
	text, err := os.ReadFile(s.path(at))
	must(s.t, err)
	options, err := unit.DeserializeOptions(bytes.NewReader(text))
	must(s.t, err)
	says := map[string]string{}
	for _, o := range options {
		says[o.Name] = o.Value
	}
	uid, gid, err := s.user(says["User"])
	must(s.t, err)

	if state := "/var/lib/" + says["StateDirectory"]; !s.has(state) {
		s.run(fmt.Sprintf("install -d -m %s -o %s -g %s %s", says["StateDirectoryMode"], says["User"], says["Group"], state))
	}

	v := &service{t: s.t, ended: make(chan struct{})}
	// A shell reads these files and splits variables like systemd, as long as nobody plays with quotes.
	v.cmd = s.command(fmt.Sprintf("set -a; . %s; umask %s; cd %s; exec %s",
		strings.TrimPrefix(says["EnvironmentFile"], "-"), says["UMask"], says["WorkingDirectory"], says["ExecStart"]))
	v.cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uid, Gid: gid}
	v.cmd.Stdout, v.cmd.Stderr = &v.log, &v.log

	const socket = "/run/notify"
	os.Remove(s.path(socket))
	v.tells, err = net.ListenUnixgram("unixgram", &net.UnixAddr{Name: s.path(socket), Net: "unixgram"})
	must(s.t, err)
	must(s.t, os.Chmod(s.path(socket), 0o666))
	v.cmd.Env = append(v.cmd.Env, "NOTIFY_SOCKET="+socket)
	must(s.t, s.enter(v.cmd.Start))
	go func() {
		defer close(v.ended)
		_ = v.cmd.Wait() // its state says how it ended
	}()
	s.t.Cleanup(func() {
		_ = v.cmd.Process.Kill()
		<-v.ended
		v.tells.Close()
	})
	return v
}

// ready waits until the server says that it has started.
func (v *service) ready() {
	v.t.Helper()
	must(v.t, v.tells.SetReadDeadline(time.Now().Add(patience)))
	b := make([]byte, 4096)
	for {
		n, err := v.tells.Read(b)
		if err != nil {
			v.t.Fatalf("the server has not said READY=1: %v\n%s", err, &v.log)
		}
		for line := range strings.SplitSeq(string(b[:n]), "\n") {
			if line == "READY=1" {
				return
			}
		}
	}
}

// serves waits until the server answers a client.
func (v *service) serves(s *system) {
	v.t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		err := s.enter(func() error {
			_, err := ensemble.Mode("127.0.0.1:2181")
			return err
		})
		if err == nil {
			return
		}
		if time.Now().After(end) {
			v.t.Fatalf("the server does not serve:\n%s", &v.log)
		}
	}
}

// end waits for the server's end and returns its exit code.
func (v *service) end() int {
	v.t.Helper()
	select {
	case <-v.ended:
		return v.cmd.ProcessState.ExitCode()
	case <-time.After(patience):
		v.t.Fatalf("the server does not end:\n%s", &v.log)
		return 0
	}
}

// stop ends the server as systemd does.
func (v *service) stop() {
	v.t.Helper()
	must(v.t, v.cmd.Process.Signal(syscall.SIGTERM))
	if code := v.end(); code != 0 {
		v.t.Fatalf("the server was told to stop and ended with %d:\n%s", code, &v.log)
	}
}
