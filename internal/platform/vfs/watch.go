package vfs

import (
	"io"
	"sync/atomic"
	"time"
)

// Watched is an FS that detects a hung disk. It has no goroutine: callers poll Stalled.
//
// Reads and writes are tracked separately, because either can hang while the other succeeds. Operations that the kernel
// can answer from memory (statfs, a write to the page cache or a ReadAt from it) can stall, but their completion is not progress.
type Watched struct {
	fs            FS
	reads, writes pending
	syncs         syncTimes
}

// watching is set by the first Watch. It is process-wide because the scheduler is: one blocked raw system call, on any
// file, stops every goroutine at the next garbage collection.
var watching atomic.Bool

// Watch wraps a filesystem and the files opened through it.
//
// From the first call on, no file of this process, watched or not, uses raw system calls, so that a hung disk blocks
// only its callers. That costs up to 20 µs of CPU time per direct read or write, which a server that is of no use
// without its one disk need not pay.
func Watch(fsys FS) *Watched {
	watching.Store(true)
	now := time.Now()
	return &Watched{fs: fsys, reads: pending{epoch: now}, writes: pending{epoch: now}}
}

// Stalled returns for how long the disk has made no progress on outstanding reads or on outstanding writes, and 0 if
// nothing is outstanding. An operation that has taken stuckAfter counts with its whole age, even while others complete.
// Stalled never waits for the disk.
func (w *Watched) Stalled() time.Duration { return max(w.reads.stalled(), w.writes.stalled()) }

// SyncTime returns the duration of the slowest recently completed sync or direct write, and at least that of the last
// one. Outstanding operations do not count. SyncTime never waits for the disk.
func (w *Watched) SyncTime() time.Duration { return w.syncs.slowest(time.Since(w.writes.epoch)) }

// TypicalSync returns the second longest of the last few syncs of files, which one stall does not raise, and the time
// since the last one.
func (w *Watched) TypicalSync() (took, idle time.Duration) {
	return w.syncs.typical(time.Since(w.writes.epoch))
}

// timeSync records the duration of an operation that has made something durable.
func (w *Watched) timeSync(op pendingOp, ofFile bool) {
	now := time.Since(w.writes.epoch)
	w.syncs.add(now, now-op.start, ofFile)
}

// endSync ends a sync of a file, or a direct write.
func (w *Watched) endSync(op pendingOp) {
	w.timeSync(op, true)
	op.endWithProgress()
}

// Create implements FS.
func (w *Watched) Create(name string) (File, error) {
	defer w.writes.begin().end()
	return w.wrap(w.fs.Create(name))
}

// Open implements FS.
func (w *Watched) Open(name string) (File, error) {
	defer w.reads.begin().end()
	return w.wrap(w.fs.Open(name))
}

// OpenLog implements FS.
func (w *Watched) OpenLog(name string, create bool) (File, bool, error) {
	defer w.writes.begin().end()
	f, direct, err := w.fs.OpenLog(name, create)
	if err != nil {
		return nil, false, err
	}
	return &watchedFile{w: w, f: f, direct: direct}, direct, nil
}

// Remove implements FS.
func (w *Watched) Remove(name string) error {
	defer w.writes.begin().end()
	return w.fs.Remove(name)
}

// Rename implements FS.
func (w *Watched) Rename(from, to string) error {
	defer w.writes.begin().end()
	return w.fs.Rename(from, to)
}

// MkdirAll implements FS.
func (w *Watched) MkdirAll(dir string) error {
	defer w.writes.begin().end()
	return w.fs.MkdirAll(dir)
}

// List implements FS.
func (w *Watched) List(dir string) ([]string, error) {
	defer w.reads.begin().end()
	return w.fs.List(dir)
}

// Stat implements FS.
func (w *Watched) Stat(name string) (int64, error) {
	defer w.reads.begin().end()
	return w.fs.Stat(name)
}

// SyncDir implements FS.
func (w *Watched) SyncDir(dir string) error {
	op := w.writes.begin()
	defer op.end()
	defer w.timeSync(op, false)
	return w.fs.SyncDir(dir)
}

// Lock implements FS.
func (w *Watched) Lock(name, owner string) (io.Closer, error) {
	defer w.writes.begin().end()
	return w.fs.Lock(name, owner)
}

// Capacity implements FS.
func (w *Watched) Capacity(dir string) (uint64, error) {
	defer w.reads.begin().end()
	return w.fs.Capacity(dir)
}

// Free implements FS.
func (w *Watched) Free(dir string) (uint64, error) {
	defer w.reads.begin().end()
	return w.fs.Free(dir)
}

func (w *Watched) wrap(f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return &watchedFile{w: w, f: f}, nil
}

// watchedFile is a File, Spacer and Fetcher of a Watched.
type watchedFile struct {
	w      *Watched
	f      File
	direct bool // writes reach the disk before they return
}

func (f *watchedFile) Read(b []byte) (int, error) {
	defer f.w.reads.begin().endWithProgress()
	return f.f.Read(b)
}

func (f *watchedFile) ReadAt(b []byte, off int64) (int, error) {
	if op := f.w.reads.begin(); f.direct {
		defer op.endWithProgress()
	} else {
		defer op.end()
	}
	return f.f.ReadAt(b, off)
}

func (f *watchedFile) Fetch(b []byte, off int64) (int, error) {
	defer f.w.reads.begin().endWithProgress()
	return Fetch(f.f, b, off)
}

func (f *watchedFile) FetchAll(reads []Read, progress func()) {
	defer f.w.reads.begin().end()
	FetchAll(f.f, reads, func() {
		f.w.reads.noteProgress()
		progress()
	})
}

func (f *watchedFile) Size() (int64, error) {
	defer f.w.reads.begin().end()
	return f.f.Size()
}

func (f *watchedFile) allocated() (int64, error) {
	defer f.w.reads.begin().end()
	return Allocated(f.f)
}

func (f *watchedFile) Write(b []byte) (int, error) {
	defer f.endWrite(f.w.writes.begin())
	return f.f.Write(b)
}

func (f *watchedFile) WriteAt(b []byte, off int64) (int, error) {
	defer f.endWrite(f.w.writes.begin())
	return f.f.WriteAt(b, off)
}

func (f *watchedFile) Sync() error {
	defer f.w.endSync(f.w.writes.begin())
	return f.f.Sync()
}

func (f *watchedFile) Truncate(sizeBytes int64) error {
	defer f.w.writes.begin().end()
	return f.f.Truncate(sizeBytes)
}

func (f *watchedFile) Allocate(off, n int64) error {
	defer f.w.writes.begin().end()
	return Allocate(f.f, off, n)
}

func (f *watchedFile) Punch(off, n int64) error {
	defer f.w.writes.begin().end()
	return Punch(f.f, off, n)
}

func (f *watchedFile) Close() error {
	defer f.w.writes.begin().end()
	return f.f.Close()
}

func (f *watchedFile) endWrite(op pendingOp) {
	if f.direct {
		f.w.endSync(op)
	} else {
		op.end()
	}
}
