package database

import (
	"errors"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
)

func TestFlippedBitIsNeverServed(t *testing.T) {
	skipUnderRace(t)
	virtualtime.Test(t, func(t *testing.T) {
		intact, _ := filled(t)
		names, err := intact.List(dir)
		must(t, err)
		for _, name := range names {
			name = path.Join(dir, name)
			size, err := intact.Stat(name)
			must(t, err)
			for off := int64(0); off < size; off += 1 + size/150 {
				disk := intact.Crash(nil)
				must(t, disk.FlipBit(name, off, uint(off%8)))
				got, err := stored(t, disk)
				older := got == 0 && strings.Contains(name, "MANIFEST") // its last record looks torn
				if err != nil && !errors.Is(err, ErrCorrupt) || err == nil && got != 2 && !older {
					t.Errorf("%s, byte %d: batch %d, %v", name, off, got, err)
				}
			}
		}
	})
}

func TestScrubFindsCorruption(t *testing.T) {
	for _, transient := range []bool{false, true} {
		virtualtime.Test(t, func(t *testing.T) {
			disk, table := filled(t)
			db := mustOpen(t, disk)
			time.Sleep(2 * minScrubPause)
			must(t, db.Err())
			must(t, disk.FlipBit(table, 10, 0))
			time.Sleep(2 * minScrubPause)
			if err := db.Err(); !errors.Is(err, ErrCorrupt) {
				t.Errorf("after a scrub: %v", err)
			}
			must(t, db.Close())
			if !transient {
				if _, err := open(disk.Crash(nil)); !errors.Is(err, ErrCorrupt) {
					t.Errorf("it is opened again: %v", err)
				}
				return
			}
			must(t, disk.FlipBit(table, 10, 0))
			if got, err := stored(t, disk); got != 2 || err != nil {
				t.Errorf("with intact files: batch %d, %v", got, err)
			}
			if _, err := disk.Stat(path.Join(dir, suspectFile)); err == nil {
				t.Error("it is still suspect")
			}
		})
	}
}

// stalling is a disk that takes a minute to open the next file.
type stalling struct {
	vfs.FS
	next atomic.Bool
}

func (s *stalling) Open(name string) (vfs.File, error) {
	if s.next.Swap(false) {
		time.Sleep(time.Minute)
	}
	return s.FS.Open(name)
}

func TestStallDoesNotPostponeTheScrub(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		disk, table := filled(t)
		slow := &stalling{FS: disk}
		db := mustOpen(t, slow)
		time.Sleep(minScrubPause / 2)
		slow.next.Store(true)
		time.Sleep(minScrubPause + time.Minute)
		must(t, disk.FlipBit(table, 10, 0))
		if time.Sleep(2 * minScrubPause); slow.next.Load() || !errors.Is(db.Err(), ErrCorrupt) {
			t.Errorf("after the next scrub: %v", db.Err())
		}
		must(t, db.Close())
	})
}

func TestLaterFormatIsNotCorruption(t *testing.T) {
	disk, _ := filled(t)
	must(t, vfs.WriteFile(disk, path.Join(dir, formatPrefix+"000099.099"), nil))
	if _, err := open(disk); err == nil || errors.Is(err, ErrCorrupt) {
		t.Error(err)
	}
}
