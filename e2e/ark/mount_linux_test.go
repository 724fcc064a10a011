package ark

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
)

// needFUSE skips a test unless end-to-end tests were asked for and can mount. `make ark-mount` fails instead.
func needFUSE(t *testing.T) {
	t.Helper()
	need(t)
	err := noSandbox
	if err == nil {
		var fd int
		if fd, err = unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0); err == nil {
			_ = unix.Close(fd) // nothing was written
			return
		}
		err = fmt.Errorf("/dev/fuse: %w", err)
	}
	if os.Getenv("GOPHERWOOD_MOUNT") != "" {
		t.Fatalf("FUSE is not available: %v", err)
	}
	testenv.Missing(t, "FUSE: ", err)
}

// needAllMountTests skips a test that is not part of the short run.
func needAllMountTests(t *testing.T) {
	t.Helper()
	switch size := os.Getenv("GOPHERWOOD_MOUNT"); size {
	case "":
		t.Skip("runs with `make ark-mount`")
	case "small", "full":
		needFUSE(t)
	default:
		t.Fatalf("GOPHERWOOD_MOUNT=%s: want small or full", size)
	}
}

// mountSize returns GOPHERWOOD_MOUNT_name, or else the default for this size of run.
func mountSize(t *testing.T, name string, small, full int) int {
	t.Helper()
	if os.Getenv("GOPHERWOOD_MOUNT") == "full" {
		small = full
	}
	return setting(t, "GOPHERWOOD_MOUNT_"+name, small)
}

// mounts counts the mounts that were started.
var mounts atomic.Int64

// mount is a process of `gopherwood ark mount`.
//
// A process that the test starts inherits the test's descriptors and closes them, which flushes their files, and blocks
// while their mount is stopped. Tests of dirty data are therefore not parallel, and start nothing while they have some.
type mount struct {
	*ensemble.Server
	dir     string
	mayFail bool // the test expects an exit code other than 0
}

// startMounted starts three servers and two mounts.
func startMounted(t *testing.T) (f *fleet, a, b *mount) {
	t.Helper()
	f = newFleet(t, 3)
	f.start()
	return f, f.mount(), f.mount()
}

// startAlone starts a cluster of one server.
func startAlone(t *testing.T) *fleet {
	t.Helper()
	f := newFleet(t, 1)
	f.start()
	return f
}

// in returns the same servers for a subtest.
func (f *fleet) in(t *testing.T) *fleet {
	sub := *f
	sub.T = t
	return &sub
}

// mount mounts the file system on a new directory until the test ends.
func (f *fleet) mount(flags ...string) *mount {
	f.Helper()
	return f.mountOn(func(start func() error) error { return start() }, flags...)
}

// mountOn is mount with a process that enter starts, such as on another host.
func (f *fleet) mountOn(enter func(func() error) error, flags ...string) *mount {
	f.Helper()
	m := f.newMount(flags...)
	f.must(enter(m.Start))
	f.superviseMount(m)
	return m
}

// withServers adds all servers to flags, unless they name some.
func (f *fleet) withServers(flags []string) []string {
	if slices.Contains(flags, "--servers") {
		return flags
	}
	return append([]string{"--servers", f.Connect()}, flags...)
}

// newMount prepares a mount without starting it.
func (f *fleet) newMount(flags ...string) *mount {
	f.Helper()
	m := &mount{dir: publicDir(f.T)}
	m.Server = ensemble.Programs(f.T, 1, func(*ensemble.Ensemble, *ensemble.Server) []string {
		return append([]string{"ark", "mount", m.dir}, f.withServers(flags)...)
	}).Servers[0]
	m.ID = firstMountID + int(mounts.Add(1)) // names its log
	return m
}

// superviseMount waits until a mount that has been started is ready, and ends it with the test.
func (f *fleet) superviseMount(m *mount) {
	f.Helper()
	if deadline, ok := f.Deadline(); ok { // logs the mount's goroutines, and ends the calls that hang in it
		watchdog := time.AfterFunc(time.Until(deadline)-watchdogLead, func() { _ = m.Signal(syscall.SIGQUIT) })
		f.Cleanup(func() { watchdog.Stop() })
	}
	f.Cleanup(func() {
		if !m.Running() && m.ExitCode() != 0 && !m.mayFail {
			f.Errorf("the mount exited with code %d:\n%s", m.ExitCode(), m.LogTail())
		}
		_ = m.Signal(syscall.SIGCONT) // it may have ended
		if err := m.Terminate(); err != nil {
			f.Error(err)
		}
		m.abort() // only a mount that died is still there
	})
	f.awaitMounted(m)
}

func (f *fleet) awaitMounted(m *mount) {
	f.Helper()
	f.until("the file system is mounted", func() (bool, string) { return m.isMounted() || !m.Running(), m.LogTail() })
	if !m.Running() {
		f.Fatalf("the mount has ended with code %d", m.ExitCode()) // the cleanup shows its log
	}
}

// abort fails the calls that wait in the mount, and removes it.
func (m *mount) abort() { _ = unix.Unmount(m.dir, unix.MNT_FORCE|unix.MNT_DETACH) } // it may be gone

// crash sends SIGKILL to the mount's process, and waits for its end.
func (f *fleet) crash(m *mount) {
	f.Helper()
	m.mayFail = true
	m.KillNow()
	f.awaitExit(m)
}

func (f *fleet) awaitExit(m *mount) {
	f.Helper()
	select {
	case <-m.Ended():
	case <-time.After(poll.Scale(stepLimit)):
		m.abort()
		f.Fatalf("the mount's process has not ended within %v:\n%s", poll.Scale(stepLimit), m.LogTail())
	}
}

func (m *mount) isMounted() bool {
	table, err := os.ReadFile("/proc/self/mounts")
	return err == nil && bytes.Contains(table, []byte(" "+m.dir+" fuse"))
}

func (m *mount) path(name ...string) string { return filepath.Join(m.dir, filepath.Join(name...)) }

// publicDir returns an empty directory that every user can reach, with a path short enough for sockets in it.
func publicDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "ark")
	if err == nil {
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
		err = os.Chmod(dir, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// open opens a file until the test ends.
func (f *fleet) open(path string, flag int) *os.File {
	f.Helper()
	file, err := os.OpenFile(path, flag, 0o644)
	f.must(err)
	f.Cleanup(func() { _ = file.Close() }) // tests that care have closed it
	return file
}

// expect checks the content of a file.
func (f *fleet) expect(path string, want []byte) {
	f.Helper()
	got, err := os.ReadFile(path)
	if err == nil {
		err = sameBytes(got, want)
	}
	if err != nil {
		f.Fatalf("%s: %v", path, err)
	}
}

func sameBytes(got, want []byte) error {
	if bytes.Equal(got, want) {
		return nil
	}
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	return fmt.Errorf("got %d bytes, want %d; from byte %d on got %x, want %x",
		len(got), len(want), i, got[i:min(i+8, len(got))], want[i:min(i+8, len(want))])
}

// pattern returns n bytes that differ for each version.
func pattern(version uint64, n int) []byte {
	p := make([]byte, n)
	fill(p, 1, version, 0)
	return p
}

// tool prepares a program other than Gopherwood's.
func tool(ctx context.Context, name string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, name, args...)
	c.WaitDelay = time.Second // its children may keep its output open
	ensemble.EndWithParent(c)
	return c
}

// runTool returns what a program prints. The error includes the end of that.
func runTool(ctx context.Context, name string, args ...string) (string, error) {
	out, err := tool(ctx, name, args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, out[max(0, len(out)-toolTail):])
	}
	return strings.TrimSpace(string(out)), err
}

// tool runs a program that has to succeed, and returns what it prints.
func (f *fleet) tool(name string, args ...string) string {
	f.Helper()
	out, err := runTool(f.Context(), name, args...)
	f.must(err)
	return out
}
