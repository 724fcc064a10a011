package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/test/testenv"
)

func TestAllUnitsAlwaysRestart(t *testing.T) {
	units, _ := filepath.Glob("../../packaging/files/*.service")
	if len(units) == 0 {
		t.Fatal("found no units")
	}
	for _, name := range units {
		if unit, err := os.ReadFile(name); !strings.Contains(string(unit), "\nRestart=always\n") {
			t.Errorf("%s lacks Restart=always (error: %v)", name, err)
		}
	}
}

// TestUnitRestarts: the systemd unit restarts the server after the exit statuses of a crash and of a transient error.
func TestUnitRestarts(t *testing.T) {
	unit, err := os.ReadFile("../../packaging/files/gopherwood.service")
	if err != nil {
		t.Fatal(err)
	}
	setting := func(key string) (values []string) {
		for _, m := range regexp.MustCompile(`(?m)^`+key+`=(.*)$`).FindAllSubmatch(unit, -1) {
			values = append(values, strings.Fields(string(m[1]))...)
		}
		return values
	}
	if got := append(setting("Restart"), setting("StartLimitIntervalSec")...); !slices.Equal(got, []string{"always", "0"}) {
		t.Errorf("Restart and StartLimitIntervalSec are %q, want restarts without a limit", got)
	}
	socket := testenv.SocketPath(t)
	news := clitest.ListenAsSystemd(t, socket)
	c := newContainer(t, "NOTIFY_SOCKET="+socket)
	serve := func(address string) *exec.Cmd {
		cmd := c.command("", "gopherwood", "serve", "--client-address", address, "--client-port", clitest.UnusedPort(t),
			"--admin-port", "0", "--data-dir", t.TempDir())
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Process.Kill() })
		return cmd
	}
	crashed := serve("127.0.0.1")
	news.Until("READY=1")
	if err := crashed.Process.Signal(syscall.SIGABRT); err != nil {
		t.Fatal(err)
	}
	final := setting("RestartPreventExitStatus")
	for cause, cmd := range map[string]*exec.Cmd{"a crash": crashed, "an address that is not up yet": serve("192.0.2.99")} {
		_ = cmd.Wait()
		if status := strconv.Itoa(cmd.ProcessState.ExitCode()); slices.Contains(final, status) {
			t.Errorf("%s exits with status %s, after which the unit does not restart", cause, status)
		}
	}
}
