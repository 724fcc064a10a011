package migrate

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
)

// ourOptions are those of Gopherwood in the place of ZooKeepers with options.
func ourOptions(servers int) ensemble.Options {
	return ensemble.Options{
		Servers: servers, ReapMs: int(time.Hour / time.Millisecond),
		Config: []string{superConfig, fmt.Sprintf("maxSessionTimeout=%d", sessionTimeout.Milliseconds())},
	}
}

// run runs gopherwood with arguments and returns what that cost.
func run(t *testing.T, args ...string) cost {
	t.Helper()
	binary, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(binary, args...)
	if slices.Contains(args, "back") {
		cmd.Dir = t.TempDir() // for the backup that it writes
	}
	began := time.Now()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("gopherwood %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	c := cost{took: time.Since(began)}
	if usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
		c.peak = int64(usage.Maxrss) << 10
	}
	t.Logf("gopherwood %s\n%s", strings.Join(args, " "), out)
	return c
}

// cost is what a process took.
type cost struct {
	took time.Duration
	peak int64 // bytes resident at most
}

// String is for figures.
func (c cost) String() string {
	return fmt.Sprintf("%v, %d MiB", c.took.Round(time.Millisecond), c.peak>>20)
}

// moveIn prepares Gopherwoods whose first one has what is in directories of ZooKeeper.
func moveIn(t *testing.T, o ensemble.Options, dirs ...string) *ensemble.Ensemble {
	t.Helper()
	e := ensemble.New(t, o)
	importInto(t, e, dirs...)
	return e
}

// importInto gives an ensemble's first server, which has no data yet, what is in directories of ZooKeeper.
func importInto(t *testing.T, e *ensemble.Ensemble, dirs ...string) cost {
	t.Helper()
	data := e.Servers[0].DataDir()
	if err := os.RemoveAll(data); err != nil {
		t.Fatal(err)
	}
	args := append([]string{"migrate", "import"}, dirs...)
	return run(t, append(args, "--data-dir", data, "--id", "1")...)
}

// moveOut stops Gopherwoods and returns what their directories give for ZooKeepers of a version.
func moveOut(t *testing.T, e *ensemble.Ensemble, version string) string {
	t.Helper()
	for _, s := range slices.Backward(e.Servers) {
		if err := s.Terminate(); err != nil {
			t.Fatal(err)
		}
	}
	out := filepath.Join(t.TempDir(), "exported")
	args := []string{"migrate", "export", "--for", version, out}
	for _, s := range e.Servers {
		args = append(args, "--data-dir", s.DataDir())
	}
	run(t, args...)
	return out
}

// moveBack prepares ZooKeepers that have what moveOut wrote.
func moveBack(t *testing.T, o ensemble.Options, out string) *ensemble.Ensemble {
	t.Helper()
	e := ensemble.New(t, o)
	for _, s := range e.Servers {
		from := out
		if len(e.Servers) > 1 {
			from = filepath.Join(out, fmt.Sprintf("server.%d", s.ID))
		}
		if err := copyData(from, s.DataDir()); err != nil {
			t.Fatal(err)
		}
	}
	return e
}
