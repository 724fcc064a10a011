package journal

import (
	"errors"
	"log/slog"
	"path"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

func (f *fixture) openOn(fsys vfs.FS) *strings.Builder {
	opts, log := f.opts, &strings.Builder{}
	opts.FS, opts.Dir, opts.Manual, opts.Log = fsys, testDir, true, slog.New(slog.NewTextHandler(log, nil))
	opts.Now = func() time.Time { return time.UnixMilli(f.nowMs) }
	var err error
	f.Journal, err = Open(opts)
	f.must(err)
	return log
}

func TestErrorAtTheStartDeletesNothing(t *testing.T) {
	for name, rule := range map[string]*vfstest.Rule{
		"listing":       {Ops: vfstest.OpList, Err: syscall.EMFILE},
		"wrong owner":   {Ops: vfstest.OpOpen, Path: ".seg", Last: -1, Err: syscall.EACCES},
		"unreadable ID": {Ops: vfstest.OpRead, Path: identityFile, Err: syscall.EIO},
		"damaged ID":    nil,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 1, small)
			f.Identify("a")
			f.write(100)
			f.must(f.Close())
			fsys, id := vfstest.WithErrors(f.mem), path.Join(testDir, identityFile)
			if rule != nil {
				fsys.Add(rule)
			} else {
				f.must(f.mem.FlipBit(id, 0, 0))
			}
			log := f.openOn(fsys)
			f.Identify("a")
			f.write(5)
			if f.PurgeAt(f.nowMs, f.nowMs) == nil || f.Stats().Problem == "" || !strings.Contains(log.String(), "is kept") {
				t.Errorf("the problem is not reported: %+v, %s", f.Stats(), log)
			}
			if rule == nil {
				f.must(f.mem.Remove(id)) // as the message says
			}
			f.open()
			f.Identify("a")
			f.wantHeld("0-100")
		})
	}
}

// pinnedFS gains no space by deletions, as when a snapshot of the file system holds the files.
type pinnedFS struct {
	vfs.FS
	free uint64
}

func (p *pinnedFS) Free(string) (uint64, error) { return p.free, nil }

func TestDeletionThatFreesNothingIsNotRepeated(t *testing.T) {
	opts := small
	opts.MinFree = 20_000
	f := newFixture(t, 1, opts)
	f.write(200)
	f.must(f.Close())
	before, disk := len(f.segmentFiles()), &pinnedFS{f.mem, 19_999}
	log := f.openOn(disk)
	for range 2 * before {
		f.Step()
	}
	if left := len(f.segmentFiles()); left != before-1 || strings.Count(log.String(), "disk space is low") != 1 {
		t.Errorf("%d of %d segments are left: %s", left, before, log)
	}
	disk.free = 5000
	for range 2 * before {
		f.Step()
	}
	if f.onDisk("value-") {
		t.Error("history is kept although the Raft log is about to run out of space")
	}
}

func TestFailedReadAtTheStartDeletesNothing(t *testing.T) {
	for nth := 1; ; nth++ {
		f := newFixture(t, 1, small)
		f.write(50)
		f.must(f.Sync()) // the last segment has no index
		fsys := vfstest.WithErrors(f.mem, &vfstest.Rule{Ops: vfstest.OpRead, Nth: nth, Last: -1, Err: syscall.EIO})
		log := f.openOn(fsys)
		f.Step()
		f.open()
		if f.wantHeld("0-50"); log.Len() == 0 {
			return // a start has fewer reads
		}
	}
}

func TestFailedReadOfAQueryDeletesNothing(t *testing.T) {
	f := newFixture(t, 1, small)
	f.write(100)
	f.must(f.Sync())
	f.fs.Add(&vfstest.Rule{Ops: vfstest.OpRead, Err: syscall.EIO})
	if _, err := f.Read(t.Context(), 0, 0, everything); !errors.Is(err, syscall.EIO) || f.Stats().Errors != 1 {
		t.Errorf("the query returns %v, with %+v", err, f.Stats())
	}
	f.Step()
	f.wantHeld("0-100")
}

func TestFailedReadOfAPurgeDeletesNothingElse(t *testing.T) {
	for name, rule := range map[string]*vfstest.Rule{
		"resolving the time":      {Ops: vfstest.OpRead, Err: syscall.EIO},
		"the block that is split": {Ops: vfstest.OpRead, Nth: 2, Err: syscall.EIO},
		"a block that is copied":  {Ops: vfstest.OpRead, Nth: 3, Err: syscall.EIO},
		"opening the segment":     {Ops: vfstest.OpOpen, Path: ".seg", Nth: 3, Err: syscall.EMFILE},
		"creating the copy":       {Ops: vfstest.OpCreate, Path: rewriteFile, Err: syscall.EMFILE},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 1, small)
			f.write(100)
			f.must(f.Sync())
			f.fs.Add(rule)
			if err := f.PurgeAt(startMs+2, f.nowMs); !errors.Is(err, rule.Err) {
				t.Errorf("the purge returns %v", err)
			}
			f.must(f.PurgeAt(startMs+2, f.nowMs))
			if f.wantHeld("1-100"); f.onDisk("value-1.") {
				t.Error("the purged record is still stored")
			}
		})
	}
}

func TestUnreadableSegmentIsNotCopiedRepeatedly(t *testing.T) {
	f := newFixture(t, 1, small)
	f.write(100)
	f.must(f.Sync())
	file := f.segmentFiles()[0]
	f.fs.Add(&vfstest.Rule{Ops: vfstest.OpRead, Path: file, Nth: 3, Last: -1, Err: syscall.EIO})
	_ = f.PurgeAt(startMs+2, f.nowMs)
	before := f.fs.Count(vfstest.OpCreate)
	if f.Step(); f.fs.Count(vfstest.OpCreate) != before || !strings.Contains(f.Stats().Problem, "remove "+file) {
		t.Fatalf("%d more copies, with %+v", f.fs.Count(vfstest.OpCreate)-before, f.Stats())
	}
	f.must(f.mem.Remove(file)) // as the message says
	f.must(f.PurgeAt(startMs+2, f.nowMs))
}
