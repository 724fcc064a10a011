package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/client/recipe"
	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/coord/cli/shell"
	"gopherwood/internal/coord/fakezk"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
)

// promptly bounds the cleanup after a command, which must not wait for a process or a session to end by itself.
var promptly = poll.Options{Timeout: 10 * time.Second}

func TestLockCodes(t *testing.T) {
	s := clitest.FakeServer(t)
	other, err := client.Connect(t.Context(), os.Getenv(cliutil.ServerVariable), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if _, err := (&recipe.Lock{Client: other, Path: "/taken"}).Acquire(t.Context()); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		args string
		code int
		want string // in what it prints
	}{
		"done":               {"lock /l -- echo one two", 0, "one two"},
		"its own code":       {"lock /l -- sh -c exit$IFS'3'", 3, ""},
		"a signal":           {"lock /l -- sh -c kill$IFS-9$IFS$$", 137, ""},
		"no such command":    {"lock /l -- /nowhere/at/all", 127, "no such file"},
		"nothing in PATH":    {"lock /l -- nowhere-at-all", 127, "not found"},
		"can't be run":       {"lock /l -- /etc/passwd", 126, "permission denied"},
		"no command":         {"lock /l", 125, "usage: gopherwood lock"},
		"no path":            {"lock -- true", 125, "usage: gopherwood lock"},
		"no flag":            {"lock /l --nope -- true", 125, "--help lists"},
		"a bad path":         {"lock l -- true", 125, "l"},
		"bad names":          {"lock /l --names etcd -- true", 125, "curator, kazoo"},
		"nobody there":       {"lock /l --server 127.0.0.1:1 -- true", 125, "refused"},
		"taken":              {"lock /taken -n -- true", 124, "another client holds the lock /taken"},
		"taken for too long": {"lock /taken -w 100ms -- true", 124, "after 100ms"},
		"as flock -w 0":      {"lock /taken -w 0 -- true", 124, "another client holds the lock /taken"},
		"as flock -w 0.1":    {"lock /taken -w 0.1 -- true", 124, "after 100ms"},
		"free, and no time":  {"lock /l -w 1ns -- true", 0, ""},
		"office taken":       {"elect /taken -w 0 -- true", 124, "another client holds the leadership of /taken"},
		"unfit names":        {"elect /e --names kazoo-semaphore -- true", 125, "a different kind of recipe"},
		"of another library": {"lock /taken --names kazoo -- true", 125, "different libraries"},
		"elected":            {"elect /e --as me -- env", 0, "GOPHERWOOD_TOKEN="},
		"nobody leads":       {"elect /e --who", 3, "no leader"},
	} {
		t.Run(name, func(t *testing.T) {
			got := run(t.Context(), "", strings.Fields(tt.args)...)
			if got.code != tt.code || !strings.Contains(got.out+got.err, tt.want) {
				t.Errorf("%s: code %d, want %d\n%s%s", tt.args, got.code, tt.code, got.out, got.err)
			}
		})
	}
	promptly.Until(t, "one session is left", func() bool { return s.Sessions() == 1 })
}

// program is this program in a process of its own.
func program(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	c := exec.CommandContext(t.Context(), os.Args[0])
	c.Args = append([]string{"gopherwood"}, args...) // TestMain looks at it
	return c
}

// codeOf is a process's exit code as a shell has it.
func codeOf(p *exec.Cmd) int {
	if s, ok := p.ProcessState.Sys().(syscall.WaitStatus); ok && s.Signaled() {
		return shell.ExitSignal + int(s.Signal())
	}
	return p.ProcessState.ExitCode()
}

// hasGone says whether a process has gone.
func hasGone(pid string) bool {
	_, err := os.Stat("/proc/" + pid)
	return errors.Is(err, os.ErrNotExist)
}

// TestLockSignals has the command run a shell that has started a daemon. Whatever happens, both are gone when the lock is free.
func TestLockSignals(t *testing.T) {
	testenv.LinuxOnly(t, "stopping a process that has left its group")
	testenv.NeedProgram(t, "setsid")
	for name, tt := range map[string]struct {
		do   func(s *fakezk.Server, p *os.Process)
		code int
	}{
		"terminated":  {func(_ *fakezk.Server, p *os.Process) { _ = p.Signal(syscall.SIGTERM) }, 143},
		"interrupted": {func(_ *fakezk.Server, p *os.Process) { _ = p.Signal(syscall.SIGINT) }, 130},
		"killed":      {func(_ *fakezk.Server, p *os.Process) { _ = p.Kill() }, 137},
		"suspended":   {func(_ *fakezk.Server, p *os.Process) { _ = p.Signal(syscall.SIGSTOP) }, 125},
		"cut off": {func(s *fakezk.Server, _ *os.Process) {
			s.Hook(func(fakezk.Request) fakezk.Verdict { return fakezk.Verdict{Fate: fakezk.Silent} })
		}, 125},
		"expired": {func(s *fakezk.Server, _ *os.Process) { s.ExpireAll() }, 125},
	} {
		t.Run(name, func(t *testing.T) {
			s := clitest.FakeServer(t)
			file := filepath.Join(t.TempDir(), "pids")
			p := program(t, "lock", "/l", "--session", "3s", "--", "sh", "-c", `(setsid sh -c "echo $$ \$\$ > $0; exec sleep 600" &); sleep 600`, file)
			if err := p.Start(); err != nil {
				t.Fatal(err)
			}
			var pids []string
			poll.Until(t, "the command runs", func() bool {
				b, _ := os.ReadFile(file)
				pids = strings.Fields(string(b))
				return len(pids) == 2
			})
			tt.do(s, p.Process)
			promptly.Until(t, "both processes are gone", func() bool { return hasGone(pids[0]) && hasGone(pids[1]) })
			_ = p.Process.Signal(syscall.SIGCONT) // it may have ended
			_ = p.Wait()
			if code := codeOf(p); code != tt.code {
				t.Errorf("exit code %d, want %d", code, tt.code)
			}
		})
	}
}

// The command inherits the program's descriptors, and no others.
func TestLockPassesDescriptors(t *testing.T) {
	testenv.LinuxOnly(t, "/proc")
	clitest.FakeServer(t)
	const script = "ls /proc/$$/fd; :"
	descriptors := func(p *exec.Cmd) string {
		p.ExtraFiles = []*os.File{os.Stderr, os.Stderr, nil, nil, nil, nil, os.Stderr}
		out, err := p.Output()
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	if got, want := descriptors(program(t, "lock", "/l", "--", "sh", "-c", script)), descriptors(exec.Command("sh", "-c", script)); got != want {
		t.Errorf("descriptors %q, without the lock %q", got, want)
	}
}

// A signal ends the wait for a lock, and leaves nothing behind.
func TestLockWaitInterrupted(t *testing.T) {
	clitest.FakeServer(t)
	other, err := client.Connect(t.Context(), os.Getenv(cliutil.ServerVariable), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if _, err := (&recipe.Lock{Client: other, Path: "/l"}).Acquire(t.Context()); err != nil {
		t.Fatal(err)
	}
	waiting := func(n int) func() bool {
		return func() bool {
			names, _, err := other.Children(context.Background(), "/l")
			return err == nil && len(names) == n
		}
	}
	p := program(t, "lock", "/l", "--", "true")
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "it waits", waiting(2))
	if err := p.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	_ = p.Wait()
	if code := codeOf(p); code != 143 {
		t.Errorf("exit code %d", code)
	}
	promptly.Until(t, "its node is gone", waiting(1))
}

func TestElectSeen(t *testing.T) {
	clitest.FakeServer(t)
	p := program(t, "elect", "/e", "--as", "here:1", "--", "sleep", "600")
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "it leads", func() bool { return run(t.Context(), "", "elect", "/e", "--who").out == "here:1\n" })
	if got := run(t.Context(), "", "elect", "/e", "--who", "--json"); !strings.HasPrefix(got.out, `{"data":"here:1","token":`) {
		t.Errorf("%+v", got)
	}
	if err := p.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	_ = p.Wait()
	if got := run(t.Context(), "", "elect", "/e", "--who"); got.code != cliutil.ExitNoNode {
		t.Errorf("%+v", got)
	}
}
