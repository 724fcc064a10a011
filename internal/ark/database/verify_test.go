package database

import (
	"errors"
	"path"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/vfs"
	"gopherwood/internal/virtualtime"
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

func TestLaterFormatIsNotCorruption(t *testing.T) {
	disk, _ := filled(t)
	must(t, vfs.WriteFile(disk, path.Join(dir, formatPrefix+"000099.099"), nil))
	if _, err := open(disk); err == nil || errors.Is(err, ErrCorrupt) {
		t.Error(err)
	}
}
