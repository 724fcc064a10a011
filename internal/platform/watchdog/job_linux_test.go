package watchdog

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/platform/test/testenv"
)

// daemon starts a process that leaves its session and its parent and ignores SIGTERM, and prints its ID when it does.
const daemon = `(setsid sh -c 'trap "" TERM; echo $$; exec sleep 60 >/dev/null' &) | head -1; `

// run runs a script, calls do with the numbers of its first lines, and returns those and the outcome.
func run(t *testing.T, j Job, script string, lines int, do func(pids []int, stop func())) ([]int, error) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	j.Args, j.Stdout, j.Grace = []string{"sh", "-c", script}, w, 50*time.Millisecond
	ended := make(chan error, 1)
	go func() {
		defer w.Close()
		_, err := j.Run(ctx, nil)
		ended <- err
	}()
	pids, out := make([]int, lines), bufio.NewReader(r)
	for i := range pids {
		if _, err := fmt.Fscanln(out, &pids[i]); err != nil {
			t.Fatal(err, <-ended)
		}
	}
	do(pids, stop)
	return pids, <-ended
}

func runs(pid int) bool {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, ok := parseStat(pid, stat)
	return ok
}

func TestDaemonIsStopped(t *testing.T) {
	testenv.NeedProgram(t, "setsid")
	bystander := exec.CommandContext(t.Context(), "sleep", "60")
	if err := bystander.Start(); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		rest string
		do   func(pids []int, stop func())
		want string
	}{
		"the command ends":          {"", func([]int, func()) {}, "<nil>"},
		"the context ends":          {"sleep 60", func(_ []int, stop func()) { stop() }, "<nil>"},
		"the watchdog is killed":    {"sleep 60", func(p []int, _ func()) { _ = syscall.Kill(p[1], syscall.SIGKILL) }, "watchdog has died"},
		"the watchdog is suspended": {"sleep 60", func(p []int, stop func()) { _ = syscall.Kill(p[1], syscall.SIGSTOP); stop() }, "<nil>"},
	} {
		pids, err := run(t, Job{Descendants: true}, daemon+"echo $PPID; "+tt.rest, 2, tt.do)
		if runs(pids[0]) || !runs(bystander.Process.Pid) || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: the daemon runs: %v, the bystander: %v; error %v, want %s", name, runs(pids[0]), runs(bystander.Process.Pid), err, tt.want)
		}
	}
}

func TestGroupOnly(t *testing.T) {
	testenv.NeedProgram(t, "setsid")
	pids, err := run(t, Job{}, daemon+"sleep 60 & echo $!", 2, func([]int, func()) {})
	if !runs(pids[0]) {
		t.Fatal("the daemon was stopped")
	}
	_ = syscall.Kill(pids[0], syscall.SIGKILL)
	if err != nil || runs(pids[1]) {
		t.Errorf("error %v; the process in the group runs: %v", err, runs(pids[1]))
	}
}

func TestNoStartWithoutLease(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ran")
	j := Job{Args: []string{"touch", file}, Grace: time.Second, Lease: func() time.Duration { return 0 }}
	_, err := j.Run(t.Context(), nil)
	if _, ran := os.Stat(file); ran == nil || !errors.Is(err, ErrExpired) {
		t.Errorf("error %v; the command ran: %v", err, ran == nil)
	}
}

func TestParseStat(t *testing.T) {
	const rest = " 7 8 9 0 -1 0 0 0 0 0 0 0 0 0 20 0 "
	for stat, want := range map[string]bool{"5 (a) Z 1 (b) S" + rest + "1 0": true, "5 (a) Z" + rest + "1 0": false, "5 (a) Z" + rest + "2 0": true, "": false} {
		if p, ok := parseStat(5, []byte(stat)); ok != want || ok && p != (process{5, 7, 8}) {
			t.Errorf("%q: %+v, %v", stat, p, ok)
		}
	}
}
