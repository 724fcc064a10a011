package database

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/ark/common/kv"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

const (
	dir     = "/replica/" + DirName
	records = 20 // that each batch rewrites
)

func open(fsys vfs.FS) (*DB, error) {
	return Open(Config{FS: fsys, Dir: dir, Logger: slog.New(slog.DiscardHandler)})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func mustOpen(t *testing.T, fsys vfs.FS) *DB {
	t.Helper()
	db, err := open(fsys)
	must(t, err)
	return db
}

// commit sets all records to a batch's number.
func commit(db *DB, number int) error {
	b := db.NewBatch()
	for i := range records {
		b.Set(fmt.Appendf(nil, "k%02d", i), fmt.Append(nil, number))
	}
	return b.Commit()
}

// write commits batches up to last, and flushes every second one. It returns the last that was flushed.
func write(db *DB, last int) (flushed int, err error) {
	for number := 2; number <= last; number += 2 {
		if err := errors.Join(commit(db, number-1), commit(db, number), db.Flush(context.Background())); err != nil {
			return flushed, err
		}
		flushed = number
	}
	return flushed, nil
}

// batchIn returns the number of the batch whose records a database has; 0 if it is empty.
func batchIn(t *testing.T, db *DB) (number int, err error) {
	t.Helper()
	count := 0
	for key, value := range db.Scan(kv.Range{From: []byte{0}, To: []byte{0xff}}) {
		if count == 0 {
			number, _ = strconv.Atoi(string(value))
		}
		if string(key) != fmt.Sprintf("k%02d", count) || string(value) != strconv.Itoa(number) {
			t.Errorf("record %d of batch %d is %q = %q", count, number, key, value)
		}
		count++
	}
	if db.Err() == nil && count != 0 && count != records {
		t.Errorf("batch %d has %d records", number, count)
	}
	return number, db.Err()
}

// stored is batchIn for a closed database.
func stored(t *testing.T, fsys vfs.FS) (int, error) {
	t.Helper()
	db, err := open(fsys)
	if err != nil {
		return 0, err
	}
	defer db.Close()
	return batchIn(t, db)
}

// filled returns a disk whose database has batch 2 in one table, and the name of that.
func filled(t *testing.T) (disk *vfstest.Mem, table string) {
	disk = vfstest.NewMem(1)
	db := mustOpen(t, disk)
	_, err := write(db, 2)
	must(t, errors.Join(err, db.Close()))
	names, err := disk.List(dir)
	must(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, tableSuffix) {
			table = path.Join(dir, name)
		}
	}
	return disk, table
}

// writeUntilFailure creates a database, writes enough for a compaction, and closes it. It returns the last flushed batch.
func writeUntilFailure(fsys vfs.FS) (flushed int, err error) {
	db, err := open(fsys)
	if err != nil {
		return 0, err
	}
	flushed, _ = write(db, 10)
	time.Sleep(time.Second) // for compactions
	err = db.Err()
	_ = db.Close()
	return flushed, err
}

func TestPowerCutLeavesSomeBatch(t *testing.T) {
	skipUnderRace(t)
	virtualtime.Test(t, func(t *testing.T) {
		for step, cut := int64(0), true; cut; step++ {
			disk := vfstest.NewMem(uint64(step))
			disk.CutPower(step)
			flushed, err := writeUntilFailure(disk)
			cut = err != nil
			if got, err := stored(t, disk.Crash(nil)); err != nil || got < flushed || got > flushed+2 {
				t.Fatalf("cut at step %d: batch %d, %v; batch %d was flushed", step, got, err, flushed)
			}
		}
	})
}

func TestWriteErrorFailsTheDatabase(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for _, cause := range []error{syscall.EIO, syscall.ENOSPC} {
			for nth := 1; ; nth++ {
				disk := vfstest.NewMem(1)
				faulty := vfstest.WithErrors(disk, &vfstest.Rule{Ops: vfstest.OpChange, Nth: nth, Err: cause})
				flushed, err := writeUntilFailure(faulty)
				if faulty.Count(vfstest.OpChange) < nth {
					must(t, err)
					break
				}
				if !errors.Is(err, cause) || errors.Is(err, ErrCorrupt) {
					t.Fatalf("change %d fails with %v, and the database with %v", nth, cause, err)
				}
				if got, err := stored(t, disk); err != nil || got < flushed {
					t.Fatalf("after %v in change %d: batch %d, %v; batch %d was flushed", cause, nth, got, err, flushed)
				}
			}
		}
	})
}

// TestReadErrorIsNotCorruption: the owner would discard a database that is intact.
func TestReadErrorIsNotCorruption(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const reads = vfstest.OpOpen | vfstest.OpRead | vfstest.OpList
		disk, _ := filled(t)
		for nth := 1; ; nth++ {
			faulty := vfstest.WithErrors(disk.Crash(nil), &vfstest.Rule{Ops: reads, Nth: nth, Err: syscall.EIO})
			if got, err := stored(t, faulty); errors.Is(err, ErrCorrupt) || err == nil && got != 2 {
				t.Errorf("read %d fails: batch %d, %v", nth, got, err)
			}
			if faulty.Count(reads) < nth {
				break
			}
		}
	})
}

func TestFullDiskWaits(t *testing.T) {
	for _, file := range []string{tableSuffix, "MANIFEST"} {
		virtualtime.Test(t, func(t *testing.T) {
			disk := vfstest.NewMem(1)
			faulty := vfstest.WithErrors(disk)
			db := mustOpen(t, faulty)
			db.WaitForSpace(true)
			faulty.Add(&vfstest.Rule{Ops: vfstest.OpWrite, Path: file, Last: -1, Err: syscall.ENOSPC})
			must(t, commit(db, 1))
			ctx, cancel := context.WithTimeout(t.Context(), 10*retryPause)
			defer cancel()
			if err := db.Flush(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: a flush ends with %v", file, err)
			}
			if got, err := batchIn(t, db); got != 1 || err != nil {
				t.Errorf("%s: meanwhile it has batch %d, %v", file, got, err)
			}
			faulty.Clear()
			must(t, db.Flush(t.Context()))
			if got, err := stored(t, disk.Crash(nil)); got != 1 || err != nil {
				t.Errorf("%s: afterward it has batch %d, %v", file, got, err)
			}

			faulty.Add(&vfstest.Rule{Ops: vfstest.OpWrite, Path: file, Last: -1, Err: syscall.ENOSPC})
			must(t, commit(db, 2))
			db.StartFlush()
			time.Sleep(10 * retryPause)
			must(t, db.Close()) // while it waits
		})
	}
}

// The engine reads each table's statistics in the background, and tries again at once until it has them.
func TestFailedDiskIsNotReadInALoop(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		disk, table := filled(t)
		counted := vfstest.WithErrors(disk)
		db := mustOpen(t, counted)
		defer db.Close()
		f, err := db.files.Open(table)
		must(t, err)
		defer f.Close()
		time.Sleep(time.Second) // for the engine's own reads
		db.Fail(syscall.EIO)
		began, reads := time.Now(), counted.Count(vfstest.OpRead)
		_, err = f.ReadAt(make([]byte, 1), 0)
		if !errors.Is(err, syscall.EIO) || time.Since(began) < retryPause || counted.Count(vfstest.OpRead) != reads {
			t.Errorf("%v after %v and %d reads of the disk", err, time.Since(began), counted.Count(vfstest.OpRead)-reads)
		}
	})
}

// TestCloseDoesNotPause: the engine opens tables in the background, and Close waits for that.
func TestCloseDoesNotPause(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		disk, table := filled(t)
		db, began := mustOpen(t, disk), time.Now()
		must(t, db.Close())
		if _, err := db.files.Open(table); err == nil || time.Since(began) > 0 {
			t.Errorf("%v after %v of virtual time", err, time.Since(began))
		}
	})
}

func TestCheckRoom(t *testing.T) {
	const snapshot, need = 1000, conversionFactor*1000 + conversionBytes
	for name, tt := range map[string]struct {
		file    string
		free    int64
		refused bool
	}{
		"enough":      {"log/1.snap", need, false},
		"too little":  {"log/1.snap", need - 1, true},
		"no snapshot": {"log/1.seg", 1, true},
		"new":         {"LOCK", 1, false},
		"set aside":   {DirName + AsideSuffix + "/1.sst", 1, false},
		"converted":   {DirName + "/1.sst", 1, false},
	} {
		disk, file := vfstest.NewMem(1), path.Join("/replica", tt.file)
		must(t, errors.Join(disk.MkdirAll(path.Dir(file)), vfs.WriteFile(disk, file, make([]byte, snapshot))))
		disk.SetCapacity(snapshot + tt.free)
		steps := disk.Steps()
		if err := CheckRoom(disk, "/replica"); (err != nil) != tt.refused || disk.Steps() != steps {
			t.Errorf("%s: %v, after %d changes", name, err, disk.Steps()-steps)
		}
	}
}

func TestSetAsideKeepsTheFirst(t *testing.T) {
	disk := vfstest.NewMem(1)
	for _, content := range []string{"first", "second", "third"} {
		must(t, errors.Join(disk.MkdirAll("/db"), vfs.WriteFile(disk, "/db/file", []byte(content))))
		_, err := SetAside(disk, "/db")
		must(t, err)
	}
	for dir, want := range map[string]string{"/db.corrupt": "first", "/db.last.corrupt": "third"} {
		if got, err := vfs.ReadFile(disk, dir+"/file", 100); string(got) != want {
			t.Errorf("%s has %q (%v), want %q", dir, got, err, want)
		}
	}
}
