package journal

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// small gives blocks of 10 writes of the fixture, and segments of 3 or 4 blocks.
var small = Options{BlockBytes: 900, SegmentBytes: 3000}

func TestGapsAndResets(t *testing.T) {
	f := newFixture(t, 1, small)
	f.write(3)
	f.Append(Batch{After: 10, Through: 10, Index: 10, FromMs: startMs + 100, TimeMs: startMs + 100})
	records := batchOf(11, startMs+110, "/a", "x").Records
	records = changelog.Append(records, &change.Transaction{Zxid: 20, TimeMs: startMs + 120, Cause: change.CauseReset})
	records = append(records, batchOf(21, startMs+130, "/a", "y").Records...)
	f.Append(Batch{After: 10, Through: 22, Index: 13, TimeMs: startMs + 140, Records: records})

	intervals := []change.Interval{
		{After: 0, Through: 3, FromMs: startMs, UntilMs: startMs + 3},
		{After: 10, Through: 19, FromMs: startMs + 100, UntilMs: startMs + 120},
		{After: 20, Through: 22, FromMs: startMs + 120, UntilMs: startMs + 140, Reset: true},
	}
	reset := &change.ResetError{Zxid: 20, TimeMs: startMs + 120}
	for range 2 { // from memory, then from disk
		if got := f.Intervals(change.Everything); !reflect.DeepEqual(got, intervals) {
			t.Errorf("intervals: %+v", got)
		}
		for _, c := range []struct {
			after, until, through int64
			txns                  int
			err                   error
		}{
			{0, 0, 3, 3, nil}, {1, 2, 2, 1, nil}, {2, 15, 3, 1, nil}, {3, 3, 3, 0, nil},
			{3, 0, 0, 0, &change.GapError{After: 3, Intervals: intervals}}, {9, 10, 0, 0, &change.GapError{After: 9, Intervals: intervals}},
			{10, 0, 19, 1, nil}, {11, 19, 19, 0, nil}, {11, 0, 0, 0, reset}, {19, 20, 0, 0, reset},
			{20, 0, 22, 1, nil}, {22, 0, 22, 0, nil}, {99, 0, 99, 0, nil},
		} {
			p, err := f.Read(context.Background(), c.after, c.until, everything)
			if !reflect.DeepEqual(err, c.err) || p.Through != c.through || len(p.Transactions) != c.txns || err == nil && p.Last != 22 {
				t.Errorf("Read(%d, %d) = %+v, %v", c.after, c.until, p, err)
			}
			if c.until != 0 {
				continue
			}
			n := 0
			through, err := f.Scan(context.Background(), c.after, change.Everything, func(changelog.Record) { n++ })
			if !reflect.DeepEqual(err, c.err) || err == nil && through != c.through || n != c.txns {
				t.Errorf("Scan(%d) = %d, %v, with %d records", c.after, through, err, n)
			}
		}
		for ms, want := range map[int64]int64{-1: -1, 0: 0, 2: 2, 3: -1, 99: -1, 100: 10, 119: 11, 120: 20, 135: 21, 1e9: 22} {
			got, err := f.ResolveAt(startMs+ms, f.nowMs)
			if _, gap := errors.AsType[*change.GapError](err); gap != (want < 0) || !gap && got != want {
				t.Errorf("Resolve(+%d ms) = %d, %v; want %d", ms, got, err, want)
			}
		}
		f.must(f.Close())
		f.open()
	}
}

// TestClockAhead: an interval that begins with a snapshot has its first time from the server's clock.
func TestClockAhead(t *testing.T) {
	f := newFixture(t, 1, small)
	f.Append(Batch{After: 5, Through: 5, Index: 5, FromMs: startMs + 500, TimeMs: startMs + 500})
	f.must(f.Sync())
	f.zxid = 5
	f.write(30)
	f.Append(Batch{After: 90, Through: 90, Index: 90, FromMs: startMs + 900, TimeMs: startMs + 900})
	if zxid, err := f.ResolveAt(startMs+25, f.nowMs); zxid != 30 || err != nil {
		t.Errorf("a recorded time is zxid %d, %v", zxid, err)
	}
	if zxid, err := f.ResolveAt(startMs+100, f.nowMs); err == nil {
		t.Errorf("a time in the gap is zxid %d", zxid)
	}
}

func TestReadIsBounded(t *testing.T) {
	opts := small
	opts.PageBytes, opts.ScanBytes = 200, 1000
	f := newFixture(t, 1, opts)
	f.write(200)
	f.Append(batchOf(201, f.nowMs, "/large", strings.Repeat("x", 5000)))
	for _, c := range []struct {
		name           string
		after          int64
		filter         change.Filter
		txns           int
		least, through int64
	}{
		{"bytes returned", 0, everything, 2, 2, 2},
		{"one record at least", 200, everything, 1, 201, 201},
		{"bytes scanned", 0, change.Filter{Path: "/n", Scope: change.ScopeChildren}, 0, 11, 30},
		{"skipped blocks are free", 0, change.Filter{Path: "/n/195"}, 1, 195, 201},
		{"no deletions", 0, change.Filter{Path: "/", Scope: change.ScopeSubtree, Op: change.OpDelete}, 0, 201, 201},
	} {
		p, err := f.Read(context.Background(), c.after, 0, c.filter)
		if err != nil || len(p.Transactions) != c.txns || p.Through < c.least || p.Through > c.through {
			t.Errorf("%s: %d transactions through %d, %v", c.name, len(p.Transactions), p.Through, err)
		}
	}
}

// TestBuffersAreReused: a new buffer per block would make the garbage collector the largest cost of history.
func TestBuffersAreReused(t *testing.T) {
	f := newFixture(t, 1, small)
	buffers := map[*byte]bool{}
	for range 200 {
		if f.write(1); len(f.held.tail.records) > 0 {
			buffers[&f.held.tail.records[0]] = true
		}
	}
	if len(buffers) > 2 {
		t.Errorf("%d buffers", len(buffers))
	}

	v := f.held.view()
	defer v.release()
	lent := v.memory[0].records
	want := string(lent)
	if f.write(50); want == "" || string(lent) != want {
		t.Error("a reader's records were overwritten")
	}
}

func TestSizeBound(t *testing.T) {
	f := newFixture(t, 1, Options{MaxBytes: 40_000})
	for range 2000 {
		if f.write(1); f.diskBytes() > 40_000 {
			t.Fatalf("%d bytes on disk", f.diskBytes())
		}
	}
	if all := f.Intervals(change.Everything); len(all) != 1 || all[0].After == 0 || f.diskBytes() < 30_000 || f.Stats().OldestMs != startMs+all[0].After {
		t.Errorf("%+v in %d bytes, %+v", all, f.diskBytes(), f.Stats())
	}
}

func TestIdleJournalFlushesAndExpires(t *testing.T) {
	f := newFixture(t, 1, Options{})
	f.write(1)
	f.nowMs += blockAge.Milliseconds()
	if f.Step(); !f.onDisk("value-1.") {
		t.Fatal("the tail was not written")
	}
	f.nowMs += 2 * segmentAge.Milliseconds()
	f.write(1)
	f.must(f.Sync())

	f.nowMs += DefaultMaxAge.Milliseconds() - 1000
	f.Step()
	f.wantHeld("1-2")
	f.nowMs += 2000
	if f.Step(); f.onDisk("value-") {
		t.Error("expired records are on disk")
	}
	f.mem = f.mem.Crash(nil)
	f.open()
	f.wantHeld("")
	if zxid, err := f.ResolveAt(f.nowMs, f.nowMs); f.Position().Index != 2 || zxid != 2 || err != nil {
		t.Errorf("position %+v, and now is zxid %d, %v", f.Position(), zxid, err)
	}
}

func TestLowDisk(t *testing.T) {
	const capacity = 200_000 // so that 20,000 bytes must stay free
	f := newFixture(t, 1, small)
	f.mem.SetCapacity(capacity)
	f.write(200)
	f.must(f.Sync())
	f.wantHeld("0-200")

	other, _ := f.mem.Create("/log")
	f.must(other.Truncate(170_000))
	f.Step()
	if free, _ := f.mem.Free(testDir); free < 20_000 || f.diskBytes() < 5000 || f.Stats().Problem != "" {
		t.Fatalf("%d bytes are free, the journal has %+v", free, f.Stats())
	}

	f.must(other.Truncate(190_000))
	f.write(50)
	if err := f.Sync(); !errors.Is(err, errLowDisk) || f.onDisk("value-") || f.Stats().Problem == "" {
		t.Fatalf("Sync: %v, %+v", err, f.Stats())
	}
	f.wantHeld("200-250") // from memory

	f.must(other.Truncate(0))
	f.must(f.Sync())
	f.open()
	f.wantHeld("200-250")
}

func TestFailingDisk(t *testing.T) {
	opts := small
	opts.QueueBytes = 4 * opts.BlockBytes
	f := newFixture(t, 1, opts)
	f.write(20)
	f.must(f.Sync())
	f.fs.Add(&vfstest.Rule{Ops: vfstest.OpWrite, Last: 3, Err: syscall.EIO, Written: 100})
	f.write(20)
	f.must(f.Sync())
	f.wantHeld("0-40") // a short failure costs nothing

	f.fs.Add(&vfstest.Rule{Ops: vfstest.OpChange, Last: -1, Err: syscall.EROFS})
	f.write(100)
	if s := f.Stats(); f.Sync() == nil || s.Problem == "" || s.Dropped == 0 || s.Errors == 0 || s.QueuedBytes > 5*900 {
		t.Fatalf("%+v", s)
	}
	f.fs.Clear()
	f.write(10)
	f.must(f.Sync())
	f.open()
	if all := f.Intervals(change.Everything); len(all) != 2 || all[0].Through != 40 || all[1].Through != 150 || f.Stats().Problem != "" {
		t.Errorf("%+v, %+v", all, f.Stats())
	}
}

func TestDamage(t *testing.T) {
	for name, c := range map[string]struct {
		harm func(f *fixture, file string, sizeBytes int64) error
		want string
	}{
		"records":      {func(f *fixture, file string, _ int64) error { return f.mem.FlipBit(file, 200, 0) }, "0-10 20-40"},
		"block header": {func(f *fixture, file string, _ int64) error { return f.mem.FlipBit(file, 60, 0) }, "0-40"},
		"index":        {func(f *fixture, file string, n int64) error { return f.mem.FlipBit(file, n-1, 0) }, "0-40"},
		"file header":  {func(f *fixture, file string, _ int64) error { return f.mem.FlipBit(file, 13, 0) }, "0-40"},
		"magic":        {func(f *fixture, file string, _ int64) error { return f.mem.FlipBit(file, 0, 0) }, "0-10 30-40"},
		"newer version": {func(f *fixture, file string, _ int64) error {
			return f.mem.Scribble(file, 8, []byte{formatVersion + 1})
		}, "0-10 30-40"},
		"missing": {func(f *fixture, file string, _ int64) error { return f.mem.Remove(file) }, "0-10 30-40"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 1, Options{})
			for _, blocks := range []int{1, 2, 1} {
				for range blocks {
					f.write(10)
					f.must(f.Sync())
				}
				f.must(f.Close())
				f.open()
			}
			file := f.segmentFiles()[1]
			sizeBytes, _ := f.mem.Stat(file)
			f.must(c.harm(f, file, sizeBytes))
			for range 2 {
				f.open()
				f.wantHeld(c.want)
				f.must(f.Sync())
			}
		})
	}
}

func TestPurge(t *testing.T) {
	for _, last := range []int64{0, 1, 37, 99, 100} { // of the purged writes
		f := newFixture(t, 1, small)
		f.write(100)
		f.must(f.PurgeAt(startMs+last+1, f.nowMs))
		for range 2 {
			if want := fmt.Sprintf("%d-100", last); last < 100 {
				f.wantHeld(want)
			} else {
				f.wantHeld("")
			}
			if f.Position().Index != 100 {
				t.Errorf("position %+v", f.Position())
			}
			f.mem = f.mem.Crash(nil)
			f.open()
		}
	}
}

func TestPurgeErasesTheFiles(t *testing.T) {
	f := newFixture(t, 1, small)
	for zxid := int64(1); zxid <= 100; zxid++ { // too fast to be compressed
		f.Append(batchOf(zxid, startMs+zxid/58, "/a", fmt.Sprintf("%s-%d.", []string{"secret", "public"}[zxid/58], zxid)+strings.Repeat("x", 600)))
	}
	f.must(f.Sync())
	if !f.onDisk("secret-57.") {
		t.Fatal("the test cannot see the records")
	}
	f.must(f.PurgeAt(startMs+1, f.nowMs))
	if f.mem = f.mem.Crash(nil); f.onDisk("secret") || !f.onDisk("public-58.") {
		t.Error("the wrong records are on disk")
	}
}

func TestWrongHistoryIsDropped(t *testing.T) {
	for name, c := range map[string]struct {
		do   func(f *fixture)
		want string
	}{
		"same ensemble":    {func(f *fixture) { f.write(5); f.Identify("a") }, "0-25"},
		"another ensemble": {func(f *fixture) { f.write(5); f.Identify("b") }, "20-25"},
		"rewind":           {func(f *fixture) { f.Rewind(15); f.zxid = f.Position().Zxid; f.write(2) }, "0-12"},
		"zxids go back":    {func(f *fixture) { f.zxid = 10; f.write(2) }, "10-12"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 1, Options{})
			f.Identify("a")
			for range 2 {
				f.write(10)
				f.must(f.Sync())
			}
			f.open()
			c.do(f)
			f.wantHeld(c.want)
			f.must(f.Sync())
			f.mem = f.mem.Crash(nil)
			f.open()
			f.wantHeld(c.want)
		})
	}
}

// hungFS blocks Create until it is released.
type hungFS struct {
	vfs.FS
	release chan struct{}
}

func (h hungFS) Create(name string) (vfs.File, error) {
	<-h.release
	return h.FS.Create(name)
}

func TestHungDiskDelaysNothing(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		disk := hungFS{vfstest.NewMem(1), make(chan struct{})}
		j, _ := Open(Options{FS: disk, Dir: testDir, QueueBytes: 4000})
		for zxid := int64(1); zxid <= 500; zxid++ {
			j.Append(batchOf(zxid, time.Now().UnixMilli(), "/a", "x"))
			synctest.Wait()
		}
		if err := j.Sync(); err == nil || j.Stats().QueuedBytes > 5000 || j.Stats().Dropped == 0 {
			t.Errorf("Sync: %v, %+v", err, j.Stats())
		}
		if p, err := j.Read(t.Context(), 490, 0, everything); err != nil || len(p.Transactions) != 10 {
			t.Errorf("Read: %+v, %v", p, err)
		}
		defer close(disk.release)
		if err := j.Close(); err == nil || !errors.Is(j.Sync(), ErrClosed) {
			t.Errorf("Close: %v", err)
		}
	})
}

func TestWait(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, Options{})
		returned := make(chan int64, 100)
		ctx, cancel := context.WithCancel(t.Context())
		for i := range int64(40) {
			go func() {
				f.Wait([]context.Context{t.Context(), ctx}[i%4/3], i%4)
				returned <- i % 4
			}()
		}
		for _, step := range []struct {
			do    func()
			after int64
		}{{func() { f.write(1) }, 0}, {cancel, 3}, {func() { f.write(1) }, 1}, {func() { f.Close() }, 2}} {
			synctest.Wait()
			step.do()
			if synctest.Wait(); len(returned) != 10 {
				t.Fatalf("%d returned instead of the 10 that wait after %d", len(returned), step.after)
			}
			for range 10 {
				if after := <-returned; after != step.after {
					t.Fatalf("one that waits after %d returned with those after %d", after, step.after)
				}
			}
		}
	})
}

// TestConcurrentReaders is mainly for the race detector: buffers are reused, and files deleted and rewritten, under readers.
func TestConcurrentReaders(t *testing.T) {
	const writes = 3000
	j, _ := Open(Options{FS: vfstest.NewMem(1), Dir: testDir, MaxBytes: 50_000, Now: func() time.Time { return time.UnixMilli(startMs + writes) }})
	defer j.Close()
	j.Append(Batch{})
	var readers sync.WaitGroup
	for range 3 {
		readers.Go(func() {
			for after := int64(0); after < writes; {
				j.Wait(t.Context(), after)
				p, err := j.Read(t.Context(), after, 0, everything)
				if gap, ok := errors.AsType[*change.GapError](err); ok && len(gap.Intervals) == 1 {
					after = gap.Intervals[0].After
					continue
				}
				for _, txn := range p.Transactions {
					if after++; txn.Zxid != after || string(txn.Changes[0].After.Data) != fmt.Sprint(after) {
						err = fmt.Errorf("zxid %d is %+v", after, txn)
					}
				}
				if err != nil || after != p.Through {
					t.Errorf("at %d of a page through %d: %v", after, p.Through, err)
					return
				}
			}
		})
	}
	for zxid := int64(1); zxid <= writes; zxid++ {
		if j.Append(batchOf(zxid, startMs+zxid, "/a", fmt.Sprint(zxid))); zxid%700 == 0 {
			if err := j.PurgeAt(startMs+zxid-100, startMs+writes); err != nil {
				t.Error(err)
			}
		}
	}
	readers.Wait()
	if s := j.Stats(); s.Errors != 0 {
		t.Errorf("%+v", s)
	}
}

func TestUnusedJournalCreatesNothing(t *testing.T) {
	f := newFixture(t, 1, Options{})
	f.Step()
	if f.must(f.Close()); f.mem.Steps() != 0 {
		t.Errorf("%d changes to the disk", f.mem.Steps())
	}
}

func TestDataDirectoryIsNotRecreated(t *testing.T) {
	data := t.TempDir()
	j, err := Open(Options{Dir: filepath.Join(data, DirName), Manual: true, MinFree: -1, SegmentBytes: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	write := func(zxid int64) error {
		j.Append(batchOf(zxid, time.Now().UnixMilli(), "/a", "x"))
		return j.Sync()
	}
	j.Identify("a")
	if err := errors.Join(write(1), os.Rename(data, data+".away")); err != nil {
		t.Fatal(err)
	}
	for zxid := int64(2); zxid <= 3; zxid++ { // a new segment, and then the sweep after that failure
		if write(zxid) == nil {
			t.Error("Sync succeeds without a data directory")
		}
	}
	if _, err := os.Stat(data); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("the data directory was recreated: %v", err)
	}
	if err := errors.Join(os.Rename(data+".away", data), write(4)); err != nil {
		t.Fatal(err)
	}
}

func TestRealFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), DirName)
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	j, err := Open(Options{Dir: dir, Manual: true, MinFree: -1})
	if err != nil {
		t.Fatalf("an unusable directory must not fail Open: %v", err)
	}
	j.Identify("a")
	j.Append(batchOf(1, time.Now().UnixMilli(), "/a", "x"))
	if j.Sync() == nil {
		t.Fatal("Sync succeeds without a directory")
	}
	if err := errors.Join(os.Remove(dir), j.Close()); err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(dir + "/*")
	for _, name := range append(files, dir) {
		if info, err := os.Stat(name); err != nil || info.Mode().Perm()&0o077 != 0 || len(files) != 2 {
			t.Errorf("%s of %q: %v, %v", name, files, info, err)
		}
	}
	if err := errors.Join(Remove(vfs.OS(), dir), Remove(vfs.OS(), dir)); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("after Remove: %v", err)
	}
}
