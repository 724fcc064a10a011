package ark

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/ark"
)

// TestMountFencing stops a mount that holds locks and dirty data until its session has expired.
func TestMountFencing(t *testing.T) {
	needAllMountTests(t)
	f, a, b := startMounted(t)
	c, want := f.dial(), pattern(1, 4*chunkBytes)
	length := func() int {
		info, err := c.Stat(t.Context(), "/file")
		f.must(err)
		return int(info.Size())
	}
	stale := f.open(a.path("file"), os.O_RDWR|os.O_CREATE)
	f.must(flock(stale, unix.LOCK_EX), lockRange(stale, unix.F_SETLK, unix.F_WRLCK, 0, 0))
	const synced = chunkBytes + 100
	_, err := stale.Write(want[:synced])
	f.must(err, stale.Sync())
	_, err = stale.Write(want[synced:])
	f.must(err)
	for _, s := range f.Servers {
		f.until("the data are written back", func() (bool, string) { n := used(t, s); return n >= int64(len(want)), size(n) })
	}
	for _, off := range []int{0, len(want) + chunkBytes} {
		_, err := stale.WriteAt(pattern(2, 4096), int64(off))
		f.must(err)
	}
	f.must(a.Signal(syscall.SIGSTOP))
	defer func() { _ = a.Signal(syscall.SIGCONT) }() // or closing the file would block
	stopped, reported := time.Now(), length()

	next := f.open(b.path("file"), os.O_RDWR)
	f.until("the locks are released", func() (bool, string) {
		err := errors.Join(flock(next, unix.LOCK_EX|unix.LOCK_NB), lockRange(next, unix.F_SETLK, unix.F_WRLCK, 0, 0))
		return err == nil, fmt.Sprint(err)
	})
	released := time.Since(stopped)
	if released < earliestExpiry {
		t.Errorf("the locks were released after only %v", released)
	}
	if n := length(); n != reported || n < synced {
		t.Fatalf("the length is %d; %d bytes were synced, and %d reported", n, synced, reported)
	}
	t.Logf("FIGURE the locks were released after %.0f s; the file keeps %d of %d bytes", released.Seconds(), reported, len(want))
	clear(want[reported:]) // what was written back but not reported must not come back
	fill(want[:4096], 1, 3, 0)
	_, err = next.WriteAt(want[:4096], 0)
	f.must(err, next.Truncate(int64(len(want))), next.Close(), a.Signal(syscall.SIGCONT))

	if err := stale.Sync(); !errors.Is(err, unix.EIO) {
		t.Errorf("fsync after the session has expired: got %v, want EIO", err)
	}
	if err := stale.Close(); !errors.Is(err, unix.EIO) {
		t.Errorf("close after the session has expired: got %v, want EIO", err)
	}
	f.expect(a.path("file"), want)
	f.must(os.WriteFile(a.path("later"), want, 0o644), a.Terminate()) // nothing can be written after this
	f.expect(b.path("later"), want)
	f.expect(f.mount().path("file"), want)
}

// TestMountFull fills the disks. Files that were closed without an error are intact, and truncating makes room.
func TestMountFull(t *testing.T) {
	needAllMountTests(t)
	f := newFleet(t, 3)
	for _, s := range f.Servers {
		f.limitDisk(s)
	}
	f.start()
	a, b := f.mount(), f.mount()
	write := func(i int) error { return os.WriteFile(a.path(fmt.Sprint(i)), pattern(uint64(i+1), fullFile), 0o644) }
	var empty, full unix.Statfs_t
	f.must(unix.Statfs(a.dir, &empty))
	files := 0
	for ; ; files++ {
		err := write(files)
		if errors.Is(err, unix.ENOSPC) && files > 0 {
			break
		}
		if err != nil || files*fullFile > smallDisk {
			t.Fatalf("file %d on disks of %s: got %v, want ENOSPC when they are full", files, size(smallDisk), err)
		}
	}
	f.until("statfs shows that the space is used", func() (bool, string) {
		err := unix.Statfs(a.dir, &full)
		return err == nil && full.Bavail < empty.Bavail/2, fmt.Sprintf("%+v, before %+v, %v", full, empty, err)
	})
	for i := range files {
		f.expect(b.path(fmt.Sprint(i)), pattern(uint64(i+1), fullFile))
		f.must(os.Truncate(b.path(fmt.Sprint(i)), 0))
	}
	f.until("there is room again", func() (bool, string) { err := write(files); return err == nil, fmt.Sprint(err) })
	f.expect(b.path(fmt.Sprint(files)), pattern(uint64(files+1), fullFile))
}

// TestMountLostData loses both replicas of a file. Reading it fails, and does not return zeros.
func TestMountLostData(t *testing.T) {
	needAllMountTests(t)
	f, a, b := startMounted(t)
	c, want := f.dial(), pattern(1, chunkBytes+1<<20)
	f.must(os.WriteFile(a.path("early"), want, 0o644))
	f.Servers[2].Kill()
	f.must(os.WriteFile(a.path("late"), want, 0o644))
	f.awaitStatus(c, "the chains fail over", func(s *ark.Status) bool { return s.Chains.Fewer == s.Chains.All })
	f.replaceDisks(f.Servers[:2]...)
	newShell(t, "GOPHERWOOD_ARK="+f.Connect()).ok("promote", "--apply")
	if got, err := os.ReadFile(b.path("late")); !errors.Is(err, unix.EIO) || len(got) > 0 {
		t.Errorf("got %d bytes and %v, want EIO", len(got), err)
	}
	f.expect(b.path("early"), want)
}

// TestMountInterrupt sends signals to programs that wait for a lock, or for servers that are stopped.
func TestMountInterrupt(t *testing.T) {
	needAllMountTests(t)
	f, a, b := startMounted(t)
	signalAll := func(sig syscall.Signal) {
		for _, s := range f.Servers {
			_ = s.Signal(sig) // if it has ended, the calls below fail
		}
	}
	for _, c := range []struct{ call, signal string }{
		{"flock", "handled"}, {"flock", "fatal"}, {"open", "handled"}, {"open", "fatal"}, {"read", "fatal"},
		{"fsync", "handled"}, {"fsync", "fatal"},
	} {
		t.Run(c.call+"-"+c.signal, func(t *testing.T) {
			f, name := f.in(t), c.call+c.signal
			f.must(os.WriteFile(b.path(name), pattern(1, 1<<20), 0o644))
			program := tool(t.Context(), "python3", "testdata/blocked_call.py", c.call, c.signal, a.path(name))
			said := &lines{news: make(chan string, 1000)}
			program.Stdout, program.Stderr = said, said
			proceed, err := program.StdinPipe()
			f.must(err, program.Start())
			said.await(t, "ready")
			if c.call == "flock" {
				f.must(flock(f.open(b.path(name), os.O_RDWR), unix.LOCK_EX))
			} else {
				signalAll(syscall.SIGSTOP)
				defer signalAll(syscall.SIGCONT)
			}
			began := time.Now()
			f.must(proceed.Close())
			if c.signal == "handled" {
				if got := said.await(t, "result:"); got != "result: interrupted" {
					t.Error(got)
				}
				t.Cleanup(func() { _ = program.Wait() }) // it closes the file, which may need the servers
			} else if err := program.Wait(); program.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGALRM {
				t.Errorf("the program ended with %v, want SIGALRM", err)
			}
			if took := time.Since(began); took > interruptLimit {
				t.Errorf("the call was interrupted only after %v", took)
			}
		})
	}
	f.must(os.WriteFile(a.path("after"), pattern(1, 100), 0o644))
	f.expect(b.path("after"), pattern(1, 100))
}
