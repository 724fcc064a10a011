package chunkstore

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// punchFS is the real file system without direct I/O. It calls a function before each punch.
type punchFS struct {
	vfs.FS
	before func()
}

type punchFile struct {
	vfs.File
	before func()
}

func (fs punchFS) OpenLog(name string, create bool) (vfs.File, bool, error) {
	f, err := fs.Open(name)
	if create && errors.Is(err, os.ErrNotExist) {
		f, err = fs.Create(name)
	}
	if err == nil && fs.before != nil {
		f = punchFile{f, fs.before}
	}
	return f, false, err
}

func (f punchFile) Allocate(off, n int64) error { return vfs.Allocate(f.File, off, n) }
func (f punchFile) Punch(off, n int64) error {
	f.before()
	return vfs.Punch(f.File, off, n)
}

// spaceTest is a disk in a synctest bubble, and what it should contain.
type spaceTest struct {
	*testing.T
	d    *Disk
	fs   vfs.FS
	dir  string
	seq  uint64
	want map[chain.ChunkID][]byte
}

func newSpaceTest(t *testing.T, fs vfs.FS) *spaceTest {
	s := &spaceTest{T: t, fs: fs, dir: t.TempDir(), want: make(map[chain.ChunkID][]byte)}
	s.reopen()
	t.Cleanup(func() { mustClose(t, s.d) })
	return s
}

func (s *spaceTest) reopen() {
	if s.d != nil {
		mustClose(s, s.d)
	}
	var err error
	if s.d, err = Open(s.Context(), Config{Dir: s.dir, FS: s.fs, Logger: slog.New(slog.DiscardHandler)}); err != nil {
		s.Fatal(err)
	}
}

func (s *spaceTest) add(n int, ids ...chain.ChunkID) {
	for _, id := range ids {
		s.seq++
		if !persistIt(s.d, id, s.seq, chain.Change{Offset: int64(len(s.want[id])), Data: testData(s.seq, n)}) {
			s.Fatal(s.d.Err())
		}
		s.d.Commit(target, id, chain.Version{Chain: 1, Seq: s.seq})
		s.want[id] = append(s.want[id], testData(s.seq, n)...)
	}
	time.Sleep(2 * batchDelay)
}

func (s *spaceTest) remove(ids ...chain.ChunkID) {
	for _, id := range ids {
		s.d.Remove(target, id)
		delete(s.want, id)
	}
	time.Sleep(2 * batchDelay)
}

// used is the space of the blocks once the disk is idle.
func (s *spaceTest) used() (n int64) {
	time.Sleep(2*reclaimEvery + time.Second)
	names, _ := filepath.Glob(s.dir + "/blocks/*[0-9]")
	for _, name := range names {
		var st syscall.Stat_t
		if err := syscall.Stat(name, &st); err != nil {
			s.Fatal(err)
		}
		n += st.Blocks * 512
	}
	return n
}

func (s *spaceTest) check(when string) {
	s.Helper()
	used, data := s.used(), int64(0)
	for id, want := range s.want {
		data += int64(len(want))
		if !bytes.Equal(content(s, s.d, id), want) {
			s.Errorf("%s: chunk %s is wrong", when, id)
		}
	}
	if used > data*105/100 {
		s.Errorf("%s: %d bytes take %d", when, data, used)
	}
}

// Chunks of one class.
const shortChunk, longChunk = 270_000, 512 << 10

func TestSpaceFollowsData(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := newSpaceTest(t, punchFS{FS: vfs.OS()})
		s.add(shortChunk, "a")
		s.add(longChunk, "b", "c", "d", "e")
		s.check("new blocks")
		s.d.Reclaim()
		s.d.Reclaim()
		synctest.Wait()
		s.remove("b", "c", "d")
		s.add(shortChunk, "f", "g")
		s.add(50_000, "f")
		s.check("reused blocks")
		s.remove("a", "e", "f", "g")
		s.check("empty")
		s.add(shortChunk, "a")
		s.check("after truncation")
	})
}

func TestReclaimAfterRestart(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := newSpaceTest(t, punchFS{FS: vfs.OS()})
		s.add(shortChunk, "a", "b", "c", "d")
		s.add(100_000, "other size")
		s.remove("b", "d", "other size")
		f, err := s.fs.Open(s.dir + "/blocks/512k.0")
		if err == nil { // preallocated, as the first release did
			err = errors.Join(vfs.Allocate(f, 0, 16*longChunk), f.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
		before := s.used()
		s.reopen()
		if s.d.blocks.reclaimNow(); s.used() != before {
			t.Error("space was released before Reclaim")
		}
		s.add(shortChunk, "e", "f")
		s.d.Reclaim()
		s.check("reclaimed")
	})
}

func TestWriteDuringPunch(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		resume := make(chan struct{})
		s := newSpaceTest(t, punchFS{vfs.OS(), func() { <-resume }})
		s.add(longChunk, "a")
		s.remove("a")
		s.add(shortChunk, "b")
		s.d.Reclaim()
		synctest.Wait() // in the punch of b's slack
		s.add(50_000, "b")
		s.add(longChunk, "c")
		close(resume)
		s.check("after the punch")
	})
}

func TestReleasingLastsUntilThePunch(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		resume := make(chan struct{})
		s := newSpaceTest(t, punchFS{vfs.OS(), func() { <-resume }})
		releasing := func(when string, want uint64) {
			time.Sleep(3 * reclaimEvery)
			if got := s.d.Releasing(); got != want {
				t.Errorf("%s: %d bytes are being released, want %d", when, got, want)
			}
		}
		s.add(longChunk, "a", "b", "c")
		s.remove("a", "c")
		releasing("before Reclaim", 0)
		s.d.Reclaim()
		releasing("during a slow punch", 2*longChunk)
		close(resume)
		releasing("afterward", 0)
	})
}

func TestFreeWithoutPunching(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := newSpaceTest(t, vfstest.NewMem(1))
		s.add(longChunk, "a", "b", "c")
		s.d.Reclaim()
		time.Sleep(sumFlushInterval)
		synctest.Wait()
		before, _ := s.d.Free()
		s.remove("a")
		time.Sleep(3 * reclaimEvery)
		if after, _ := s.d.Free(); after != before+longChunk {
			t.Errorf("%d bytes free, %d before", after, before)
		}
	})
}

func TestTruncationReturnsSpace(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := newSpaceTest(t, punchFS{FS: vfs.OS()})
		s.add(longChunk, "a")
		s.d.Reclaim()
		s.seq++
		commitIt(t, s.d, "a", s.seq, chain.Change{Truncate: true, Offset: 100_000})
		s.want["a"] = s.want["a"][:100_000]
		s.check("truncated")
		s.add(100_000, "a")
		s.check("extended")
	})
}

func TestReleaseNowWaitsForNoRound(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := newSpaceTest(t, punchFS{FS: vfs.OS()})
		s.d.Reclaim()
		s.add(longChunk, "a", "b", "c")
		s.remove("a", "b")
		time.Sleep(reclaimEvery / 4)
		if got := s.d.Releasing(); got != 2*longChunk {
			t.Fatalf("%d bytes are kept for reuse, want %d", got, 2*longChunk)
		}
		s.d.ReleaseNow()
		time.Sleep(reclaimEvery / 4)
		if got := s.d.Releasing(); got != 0 {
			t.Errorf("%d bytes have not been returned", got)
		}
		s.check("after the release")
	})
}
