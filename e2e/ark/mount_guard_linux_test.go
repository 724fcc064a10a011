package ark

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestMountKilledWhileStalled kills a mount that has the kernel drop pages for which reads wait. That thread can't be killed, and
// keeps the connection open unless the guard aborts it.
func TestMountKilledWhileStalled(t *testing.T) {
	needFUSE(t)
	for attempt := range stallClusters {
		stuck := false
		if !t.Run(fmt.Sprint(attempt), func(t *testing.T) { stuck = killWhileStalled(t) }) || stuck {
			return
		}
	}
	t.Fatal("no thread of the mount has got stuck in the kernel")
}

// killWhileStalled reports whether a thread has got stuck, which takes winning a race. Only that tests the guard.
func killWhileStalled(t *testing.T) bool {
	f := newFleet(t, 4, "--copies", "1")
	f.start()
	f.pauseRebalancing()
	a, b := f.mount("--cache-timeout", "1h"), f.mount() // so that only an open drops the pages
	files := make([]*os.File, stallTries)
	for i := range files {
		writer := f.open(b.path(fmt.Sprint(i)), os.O_WRONLY|os.O_CREATE)
		for chunk := range stallChunks {
			_, err := writer.WriteAt(pattern(1, 4096), int64(chunk)*chunkBytes)
			f.must(err)
		}
		f.must(writer.Sync())
		files[i] = f.open(a.path(fmt.Sprint(i)), os.O_RDONLY)
		_, err := writer.WriteAt(pattern(2, 4096), 0)
		f.must(err, writer.Close())
	}
	var calls sync.WaitGroup
	defer calls.Wait()
	defer a.abort()
	f.must(f.Servers[maxMasters].Signal(syscall.SIGSTOP))
	defer f.Servers[maxMasters].Kill()
	var pending atomic.Int64
	call := func(do func()) {
		pending.Add(1)
		calls.Go(func() { do(); pending.Add(-1) })
	}
	for i := 0; !isStuck(a.Pid()); i++ { // the open has to come before the mount notices that the reads are slow
		if i == len(files) {
			return false
		}
		for chunk := range stallChunks {
			call(func() { _, _ = files[i].ReadAt(make([]byte, 4096), int64(chunk)*chunkBytes) })
		}
		time.Sleep(10 * time.Millisecond << (i % 4))
		call(func() { _, _ = os.ReadFile(files[i].Name()) })
	}
	f.crash(a)
	f.until("the blocked calls return", func() (bool, string) { return pending.Load() == 0, fmt.Sprint(pending.Load(), " are left") })
	f.failsWith(f.begin("ls", a.dir), "Transport endpoint is not connected")
	return true
}

// isStuck reports whether a thread of a process is in an uninterruptible sleep, and still is after a while.
func isStuck(pid int) bool {
	time.Sleep(blockedAfter / 2)
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // the pattern is valid
	for _, thread := range threads {
		if stateOf(thread) == "D" {
			if time.Sleep(blockedAfter); stateOf(thread) == "D" {
				return true
			}
		}
	}
	return false
}

// stateOf returns the state of a directory in /proc, as ps shows it; "" if it is gone.
func stateOf(dir string) string {
	stat, _ := os.ReadFile(dir + "/stat") // then it is gone
	_, rest, _ := strings.Cut(string(stat), ") ")
	state, _, _ := strings.Cut(rest, " ")
	return state
}

// backgroundMount is a mount with --background. The directory below it has the file "below".
type backgroundMount struct {
	*mount // only its directory
	log    string
}

func (f *fleet) mountInBackground(flags ...string) *backgroundMount {
	f.Helper()
	m := &backgroundMount{&mount{dir: publicDir(f.T)}, filepath.Join(f.TempDir(), "log")}
	f.must(os.WriteFile(m.path("below"), nil, 0o644))
	f.Cleanup(func() {
		for m.abort(); m.isMounted(); m.abort() { // its process then ends, and is not replaced
			time.Sleep(lookEvery)
		}
		if log, _ := os.ReadFile(m.log); f.Failed() { // there may be none
			f.Logf("the log of the background mount:\n%s", log)
		}
	})
	newShell(f.T).ok(append([]string{"mount", "--background", "--log-file", m.log, m.dir}, f.withServers(flags)...)...)
	return m
}

var startLine = regexp.MustCompile(`msg=(?:mounted|"the mount's process has died).* pid=(\d+)`)

// process waits for the mount's nth process, and returns it and its guard.
func (f *fleet) process(m *backgroundMount, n int) (pid, guard int) {
	f.Helper()
	f.until("the mount has a process and a guard", func() (bool, string) {
		log, _ := os.ReadFile(m.log) // then it has no lines
		starts := startLine.FindAllSubmatch(log, -1)
		if len(starts) <= n {
			return false, string(log)
		}
		pid, _ = strconv.Atoi(string(starts[n][1]))                             // they are digits
		lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid)) // the pattern is valid
		for _, list := range lists {
			children, _ := os.ReadFile(list) // the thread has ended
			if _, err := fmt.Sscan(string(children), &guard); err == nil {
				return true, ""
			}
		}
		return false, "it has no guard"
	})
	return pid, guard
}

// awaitGone waits for the end of processes that nobody reaps.
func (f *fleet) awaitGone(pids ...int) {
	f.Helper()
	for _, pid := range pids {
		f.until(fmt.Sprint("the end of process ", pid), func() (bool, string) {
			state := stateOf(fmt.Sprint("/proc/", pid))
			return state == "" || state == "Z", "its state is " + state
		})
	}
}

// TestMountBackground checks when a background mount comes back. Its guard becomes its next process, so it can't once that has ended.
func TestMountBackground(t *testing.T) {
	needFUSE(t)
	f := newFleet(t, 1)
	f.start()
	t.Run("SIGKILL", func(t *testing.T) { comesBack(f.in(t)) })
	t.Run("mounted over", func(t *testing.T) {
		f := f.in(t)
		m := f.mountInBackground()
		pid, guard := f.process(m, 0)
		f.must(unix.Mount("tmpfs", m.dir, "tmpfs", 0, ""))
		defer func() { f.must(unix.Unmount(m.dir, 0)) }()
		f.must(os.WriteFile(m.path("above"), nil, 0o644))
		f.must(unix.Kill(pid, unix.SIGKILL))
		f.awaitGone(pid, guard)
		f.expect(m.path("above"), nil)
	})
	for name, end := range map[string]func(m *backgroundMount, pid int) error{
		"umount":  func(m *backgroundMount, _ int) error { return unix.Unmount(m.dir, 0) },
		"SIGTERM": func(_ *backgroundMount, pid int) error { return unix.Kill(pid, unix.SIGTERM) },
	} {
		t.Run(name, func(t *testing.T) {
			f := f.in(t)
			m := f.mountInBackground()
			pid, guard := f.process(m, 0)
			f.must(end(m, pid))
			f.awaitGone(pid, guard)
			f.expect(m.path("below"), nil)
		})
	}
}

// TestMountGuardSparesNextMount: a process is slow to exit after an unmount, and the next mount gets its device number.
func TestMountGuardSparesNextMount(t *testing.T) {
	needFUSE(t)
	f := newFleet(t, 1)
	f.start()
	device := func(m *mount) uint64 {
		var s unix.Stat_t
		f.must(unix.Stat(m.dir, &s))
		return s.Dev
	}
	first := f.mountInBackground()
	pid, guard := f.process(first, 0)
	freed := device(first.mount)
	f.must(unix.Kill(pid, unix.SIGSTOP))
	defer func() { f.must(unix.Kill(pid, unix.SIGKILL)) }()
	first.abort()
	next := f.mount()
	if device(next) != freed {
		t.Skip("another program has taken or freed a device number")
	}
	f.must(unix.Kill(guard, unix.SIGWINCH)) // as when the process begins to exit
	time.Sleep(2 * time.Second)             // the guard acts after half a second
	f.must(os.WriteFile(next.path("file"), nil, 0o644))
}

func comesBack(f *fleet) {
	m, kills := f.mountInBackground(), mountSize(f.T, "RESTARTS", 3, 30)
	f.must(os.WriteFile(m.path("file"), []byte("kept"), 0o644))
	var stop, exposed atomic.Bool
	var watcher sync.WaitGroup
	halt := func() { stop.Store(true); watcher.Wait() }
	defer halt()
	watcher.Go(func() {
		for !stop.Load() {
			if unix.Access(m.path("below"), unix.F_OK) == nil {
				exposed.Store(true)
			}
		}
	})
	var longest time.Duration
	for n := range kills {
		pid, _ := f.process(m, n)
		killed := time.Now()
		f.must(unix.Kill(pid, unix.SIGKILL))
		f.process(m, n+1)
		f.expect(m.path("file"), []byte("kept"))
		longest = max(longest, time.Since(killed))
	}
	if halt(); exposed.Load() && canMountBeneath() {
		f.Error("the directory below the mount was visible")
	}
	pid, guard := f.process(m, kills)
	f.must(unix.Unmount(m.dir, 0))
	f.awaitGone(pid, guard)
	if _, err := os.Stat(m.path("file")); !errors.Is(err, os.ErrNotExist) {
		f.Errorf("after one unmount: got %v, want no mount to be left", err)
	}
	f.Logf("FIGURE a background mount came back from %d kills, after %.1f s at most", kills, longest.Seconds())
}

// TestMountRemembers: a mount that comes back knows the servers that it had learned, and keeps to its cluster.
func TestMountRemembers(t *testing.T) {
	needFUSE(t)
	t.Parallel()
	f := newFleet(t, 3)
	f.start()
	m := f.mountInBackground("--servers", f.Servers[0].Addr())
	f.must(os.WriteFile(m.path("file"), []byte("kept"), 0o644))
	kill := func(n int) {
		pid, _ := f.process(m, n)
		f.must(unix.Kill(pid, unix.SIGKILL))
		f.process(m, n+1)
	}
	f.Servers[0].Kill()
	f.result(f.begin("cat", m.path("file")))
	kill(0)
	f.result(f.begin("cat", m.path("file")))

	f.restart(func() {
		for _, s := range f.Servers {
			f.must(os.RemoveAll(dataDir(s)))
		}
	})
	other := f.mount()
	kill(1)
	f.until("the mount refuses the other cluster", func() (bool, string) {
		log, _ := os.ReadFile(m.log) // then it has no lines
		return bytes.Contains(log, []byte("until the mount's own cluster is back")), string(log)
	})
	f.awaitBlocked(f.begin("touch", m.path("made")))
	if got := f.tool("ls", other.dir); got != "" {
		t.Errorf("the other cluster has %q", got)
	}
}

// canMountBeneath reports whether this is Linux 6.5 or newer.
func canMountBeneath() bool {
	var major, minor int
	release, _ := os.ReadFile("/proc/sys/kernel/osrelease") // then it counts as new
	_, err := fmt.Sscanf(string(release), "%d.%d", &major, &minor)
	return err != nil || major > 6 || major == 6 && minor >= 5
}

// TestMountLateServers mounts in the background before the servers have ever run, as at boot.
func TestMountLateServers(t *testing.T) {
	needFUSE(t)
	t.Parallel()
	f := newFleet(t, 3)
	m := f.mountInBackground()
	f.result(f.begin("stat", m.dir))
	f.result(f.begin("stat", "-f", m.dir))
	f.result(f.begin("df", "-a", m.dir))
	early := f.begin("cp", "doc.go", m.path("early"))
	f.awaitBlocked(early)
	f.start()
	f.result(early)
	f.result(f.begin("cmp", "doc.go", f.mount().path("early")))
}
