package ark

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestMountOutageBounds checks what must not wait for the end of an outage: the mount point, a process that exits, and unmounting.
func TestMountOutageBounds(t *testing.T) {
	needFUSE(t)
	f, a, b := startMounted(t)
	impatient, limited, unmounted := f.mount(), f.mount("--timeout", "2s"), f.mount()
	write := func(paths ...string) *job {
		j := f.begin("python3", append([]string{"testdata/unsynced_write.py", "unsynced"}, paths...)...)
		f.awaitOutput(j, "ready")
		return j
	}
	exiting := write(a.path("0"), a.path("1"), a.path("2"), a.path("3"), a.path("4"))
	others := []*job{write(impatient.path("impatient")), write(unmounted.path("unmounted"))}
	mountPoint := func() string {
		return f.result(f.begin("stat", "-c", "%i %a", a.dir)) + " " + f.result(f.begin("stat", "-f", "-c", "%S %l", a.dir))
	}
	before := mountPoint()

	f.KillAll()
	began := time.Now()
	for _, j := range append(others, exiting) {
		f.must(j.input.Close())
		f.awaitOutput(j, "written")
	}
	impatient.mayFail, unmounted.mayFail = true, true
	f.must(unmounted.Signal(syscall.SIGTERM), impatient.Signal(syscall.SIGTERM))
	reader := f.begin("cat", a.path("0"))
	f.failsWith(f.begin("cat", limited.path("0")), "Input/output error")
	if got := mountPoint(); got != before || f.result(f.begin("stat", "-f", "-c", "%b", a.dir)) == "0" { // the cached values are too old by now
		t.Errorf("stat and statfs of the mount point: got %q, want %q and a size", got, before)
	}

	givesUp := func(m *mount, message string) {
		f.awaitExit(m)
		if m.ExitCode() != 1 || m.isMounted() || !strings.Contains(m.LogTail(), message) {
			t.Errorf("exit code %d, still mounted: %t; want 1 and %q:\n%s", m.ExitCode(), m.isMounted(), message, m.LogTail())
		}
	}
	f.must(impatient.Signal(syscall.SIGTERM))
	givesUp(impatient, "may be lost")
	ended := make(chan time.Time, 1)
	go func() { <-unmounted.Ended(); ended <- time.Now() }()

	t.Parallel() // other tests run meanwhile
	f.result(exiting)
	givesUp(unmounted, "could not be written back")
	if log := unmounted.LogTail(); !strings.Contains(log, `incomplete files: "/unmounted"`) {
		t.Errorf("the log does not name the file:\n%s", log)
	}
	t.Logf("FIGURE in an outage, a process with unsynced data in 5 files exited after %.0f s, and a mount with some ended %.0f s after SIGTERM",
		exiting.end.Sub(began).Seconds(), (<-ended).Sub(began).Seconds())
	f.awaitBlocked(reader)

	f.start()
	f.result(reader)
	for i := range 5 {
		f.until("the data of the process arrive", func() (bool, string) {
			got, err := os.ReadFile(b.path(fmt.Sprint(i)))
			return string(got) == "unsynced", fmt.Sprintf("file %d: %q, %v", i, got, err)
		})
	}
	for _, j := range others {
		f.result(j)
	}
}

// TestMountOutage kills all servers under a job that holds locks and writes a log and checkpoints. It notices nothing.
func TestMountOutage(t *testing.T) {
	needFUSE(t)
	f, a, b := startMounted(t)
	least := time.Duration(mountSize(t, "OUTAGE_SECONDS", 65, 600)) * time.Second
	j := f.begin("python3", "testdata/training_job.py", a.dir)
	f.awaitOutput(j, "checkpoint 2.")
	f.KillAll()
	killed := time.Now()

	t.Parallel() // other tests run meanwhile, which can make the outage longer
	select {
	case <-j.ended:
		t.Fatalf("%v, has ended during the outage: %v", j, j.err)
	case <-time.After(least - time.Since(killed)):
	}
	done, restarted := strings.Count(j.said(), "checkpoint"), time.Now()
	f.start()
	f.awaitOutput(j, fmt.Sprintf("checkpoint %d.", done))
	resumed := time.Since(restarted)
	f.awaitOutput(j, fmt.Sprintf("checkpoint %d.", done+2))
	lock := f.open(b.path("lock"), os.O_RDWR)
	for _, err := range []error{flock(lock, unix.LOCK_EX|unix.LOCK_NB), lockRange(lock, unix.F_SETLK, unix.F_WRLCK, 0, 0)} {
		if !errors.Is(err, unix.EAGAIN) {
			t.Errorf("taking the job's lock after the outage: got %v, want EAGAIN", err)
		}
	}
	f.must(lock.Close(), j.input.Close())

	var lines, checkpoints int
	_, total, _ := strings.Cut(f.result(j), "total")
	_, err := fmt.Sscan(total, &lines, &checkpoints)
	f.must(err)
	var log []byte
	for i := range lines {
		log = fmt.Appendf(log, "line %d\n", i)
	}
	f.expect(b.path("log"), log)
	f.expect(b.path("lock"), []byte("done"))
	for i := range checkpoints {
		f.expect(b.path(fmt.Sprint("checkpoint", i)), bytes.Repeat(fmt.Appendf(nil, "%08d", i), 600_000))
	}
	t.Logf("FIGURE %d log lines and %d checkpoints through an outage of %v, with no error; the job went on %.1f s after the servers were started",
		lines, checkpoints, restarted.Sub(killed).Round(time.Second), resumed.Seconds())
}

// TestMountOtherCluster starts a new cluster at the addresses of the one that is mounted.
func TestMountOtherCluster(t *testing.T) {
	needFUSE(t)
	t.Parallel()
	f := newFleet(t, 1)
	f.start()
	old := f.mount()
	old.mayFail = true
	f.must(os.WriteFile(old.path("file"), []byte("old"), 0o644))
	f.restart(func() { f.must(os.RemoveAll(dataDir(f.Servers[0]))) })
	now := f.mount()
	f.must(os.WriteFile(now.path("file"), []byte("new"), 0o644))
	for _, command := range [][]string{{"cat", old.path("file")}, {"ls", old.dir}, {"touch", old.path("made")}, {"mkdir", old.path("dir")}, {"unlink", old.path("file")}} {
		f.failsWith(f.begin(command[0], command[1:]...), "Input/output error")
	}
	if got := f.tool("ls", now.dir); got != "file" {
		t.Errorf("the new cluster has %q, want only its own file", got)
	}
	f.expect(now.path("file"), []byte("new"))
	if log := old.LogTail(); !strings.Contains(log, "the servers now hold another file system") {
		t.Errorf("the log does not say why:\n%s", log)
	}
}
