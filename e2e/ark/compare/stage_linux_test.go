package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	arkbench "gopherwood/internal/ark/bench"
)

func TestStage(t *testing.T) {
	s, err := newStage(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := s.start("lives", "sleep", "1000"); err != nil {
		t.Fatal(err)
	}
	if err := s.start("dies", "sh", "-c", "echo no more disks; exit 3"); err != nil {
		t.Fatal(err)
	}
	<-s.servers[1].ended
	failed := errors.New("no answer")
	err = s.explain(failed)
	for _, want := range []string{"no answer", "dies has ended (exit status 3)", "no more disks"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q doesn't say %q", err, want)
		}
	}
	if !errors.Is(err, failed) || strings.Contains(err.Error(), "lives") {
		t.Errorf("explained as %q", err)
	}
	if err := s.close(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(s.dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the directory is still there (%v)", err)
	}
	if err := unix.Kill(s.servers[0].cmd.Process.Pid, 0); !errors.Is(err, unix.ESRCH) {
		t.Errorf("a server is still there (%v)", err)
	}
}

func TestProcessorTime(t *testing.T) {
	own := func() time.Duration {
		var u unix.Rusage
		if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
			t.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	for began := own(); own() < began+20*time.Millisecond; { // what it has used can be told from 0
	}
	before := own()
	got, err := processorTime(os.Getpid())
	const tick = 10 * time.Millisecond // rusage may be so far off
	if after := own(); err != nil || got < before-tick || got > after+tick {
		t.Errorf("%v, %v; by rusage it is from %v to %v", got, err, before, after)
	}
}

func TestForget(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.Write(arkbench.Ring()); err != nil {
		t.Fatal(err)
	}
	if err := f.Sync(); err != nil {
		t.Fatal(err)
	}
	cached := func() uint64 {
		var c unix.Cachestat_t
		if err := unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{}, &c, 0); err != nil {
			t.Skip("this kernel doesn't say what it keeps:", err)
		}
		return c.Cache
	}
	var on unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &on); err != nil || on.Type == unix.TMPFS_MAGIC {
		t.Skip("files in memory are never forgotten", err)
	}
	if cached() == 0 {
		t.Fatal("nothing is cached of a file that was just written")
	}
	if err := forget(name); err != nil || cached() != 0 {
		t.Errorf("%d pages are still cached (%v)", cached(), err)
	}
}
