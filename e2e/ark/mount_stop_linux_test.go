package ark

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// TestMountStop stops mounts while a program has modified pages in a map.
func TestMountStop(t *testing.T) {
	needFUSE(t)
	f := startAlone(t)
	other, want := f.mount(), pattern(1, 4*chunkBytes)
	source := filepath.Join(t.TempDir(), "source")
	f.must(os.WriteFile(source, want, 0o644))
	for kind, start := range map[string]func(*fleet) *mount{
		"Plain": func(f *fleet) *mount { return f.mount() }, "ForContainers": (*fleet).mountForContainers,
	} {
		dirtyMount := func(f *fleet, name string) *mount {
			m := start(f)
			f.awaitOutput(f.begin("python3", "testdata/dirty_map.py", source, m.path(name)), "dirty")
			return m
		}
		t.Run(kind+"/Healthy", func(t *testing.T) {
			f, name := f.in(t), kind+"-healthy"
			m := dirtyMount(f, name)
			f.must(m.Signal(syscall.SIGTERM))
			f.expectExit(m, 0, "")
			f.expect(other.path(name), want)
		})
		t.Run(kind+"/SlowServers", func(t *testing.T) {
			f, slow, lost := f.in(t), kind+"-slow", kind+"-lost"
			patient, impatient := dirtyMount(f, slow), dirtyMount(f, lost)
			resume := f.suspend(f.Servers...)
			f.must(patient.Signal(syscall.SIGTERM), impatient.Signal(syscall.SIGTERM))
			f.awaitWriteBack(patient)
			f.awaitWriteBack(impatient)
			f.must(impatient.Signal(syscall.SIGTERM))
			f.expectExit(impatient, 1, lost)
			resume()
			f.expectExit(patient, 0, "")
			f.expect(other.path(slow), want)
		})
	}
}

// TestMountAborted aborts the connections of mounts that stay in the mount table.
func TestMountAborted(t *testing.T) {
	needFUSE(t)
	f := startAlone(t)
	t.Run("Foreground", func(t *testing.T) {
		f := f.in(t)
		m := f.mount()
		f.abortConnection(m)
		f.expectExit(m, 1, "was aborted")
	})
	t.Run("Background", func(t *testing.T) {
		f := f.in(t)
		m := f.mountInBackground()
		f.must(os.WriteFile(m.path("file"), []byte("kept"), 0o644))
		pid, _ := f.process(m, 0)
		f.abortConnection(m.mount)
		f.awaitGone(pid)
		f.process(m, 1)
		f.expect(m.path("file"), []byte("kept"))
	})
}

// mountForContainers starts a mount in a new volume.
func (f *fleet) mountForContainers() *mount {
	f.Helper()
	m := f.newMount("--for-containers")
	volume := m.dir
	f.Cleanup(func() { _ = unix.Unmount(volume, unix.MNT_DETACH) }) // the mount may have failed before it made one
	m.dir = filepath.Join(volume, "fs")
	f.must(m.Start())
	f.superviseMount(m)
	return m
}

// awaitWriteBack waits until a mount that is stopping says that it has to wait for the servers.
func (f *fleet) awaitWriteBack(m *mount) {
	f.Helper()
	const message = "still writing data back"
	f.until("the mount waits for the servers", func() (bool, string) {
		return !m.Running() || strings.Contains(m.LogTail(), message), m.LogTail()
	})
	if !m.Running() {
		f.Fatalf("the mount exited with code %d instead of waiting:\n%s", m.ExitCode(), m.LogTail())
	}
}

// expectExit waits for the end of a mount, and checks its exit code and the last line of its log.
func (f *fleet) expectExit(m *mount, code int, message string) {
	f.Helper()
	m.mayFail = true
	f.awaitExit(m)
	log := strings.TrimSpace(m.LogTail())
	last := log[strings.LastIndex(log, "\n")+1:]
	if m.ExitCode() != code || !strings.Contains(last, message) {
		f.Errorf("the mount exited with code %d, want %d and %q:\n%s", m.ExitCode(), code, message, log)
	}
}

// abortConnection does what umount -f does to a mount that is busy.
func (f *fleet) abortConnection(m *mount) {
	f.Helper()
	f.must(unix.Statfs(m.dir, new(unix.Statfs_t))) // a mount is in the table before it has answered the kernel's INIT
	busy := f.open(m.dir, unix.O_PATH)
	if err := unix.Unmount(m.dir, unix.MNT_FORCE); !errors.Is(err, unix.EBUSY) {
		f.Fatalf("umount -f: got %v, want EBUSY", err)
	}
	f.must(busy.Close())
}
