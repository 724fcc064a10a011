package lan

import (
	"errors"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/platform/test/testenv"
)

// A supervisor such as Patroni waits for a daemon that is not its child by polling the process ID, so it waits
// forever for a zombie.
func TestSandboxReapsOrphans(t *testing.T) {
	if noSandbox != nil {
		testenv.Missing(t, noSandbox)
	}
	out, err := exec.CommandContext(t.Context(), "sh", "-c", "sleep 600 >/dev/null 2>&1 & echo $!").Output()
	if err != nil {
		t.Fatal(err)
	}
	orphan, err := strconv.Atoi(strings.TrimSpace(string(out)))
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(orphan, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	deadline := time.Now().Add(10 * time.Second)
	for !errors.Is(syscall.Kill(orphan, 0), syscall.ESRCH) {
		if time.Now().After(deadline) {
			t.Fatalf("process %d was killed, but nothing has reaped it", orphan)
		}
		time.Sleep(10 * time.Millisecond)
	}
}
