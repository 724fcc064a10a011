package journal

import (
	"log/slog"
	"path"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/vfs"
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
	for name, rule := range map[string]*vfs.Rule{
		"listing":       {Ops: vfs.OpList, Err: syscall.EMFILE},
		"wrong owner":   {Ops: vfs.OpOpen, Path: ".seg", Last: -1, Err: syscall.EACCES},
		"unreadable ID": {Ops: vfs.OpRead, Path: identityFile, Err: syscall.EIO},
		"damaged ID":    nil,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 1, small)
			f.Identify("a")
			f.write(100)
			f.must(f.Close())
			fsys, id := vfs.WithErrors(f.mem), path.Join(testDir, identityFile)
			if rule != nil {
				fsys.Add(rule)
			} else {
				f.must(f.mem.FlipBit(id, 0, 0))
			}
			log := f.openOn(fsys)
			f.Identify("a")
			f.write(5)
			if f.Purge(f.nowMs) == nil || f.Stats().Problem == "" || !strings.Contains(log.String(), "is kept") {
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
