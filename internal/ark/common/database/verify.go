package database

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/vfs"
)

const (
	suspectFile  = "suspect" // says what corruption was seen
	tableSuffix  = ".sst"
	formatPrefix = "marker.format-version." // the engine's; the format is the name's last part
)

// isCorruption reports whether an error shows wrong contents. The engine counts a deleted file too, but the server
// must not restart for that: if the whole directory is gone, its open files are all that is left.
func isCorruption(err error) bool {
	return !errors.Is(err, fs.ErrNotExist) && (pebble.IsCorruptionError(err) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF))
}

// checkFormat keeps a later version's database from being taken for a corrupt one.
func (db *DB) checkFormat() error {
	names, err := db.cfg.FS.List(db.cfg.Dir)
	for _, name := range names {
		if n, _ := strconv.Atoi(strings.TrimPrefix(path.Ext(name), ".")); strings.HasPrefix(name, formatPrefix) && n > int(engineFormat) {
			return fmt.Errorf("it has engine format %d, and this version reads up to %d: use the version that wrote it, or a later one", n, engineFormat)
		}
	}
	return err
}

func (db *DB) markSuspect(cause error) {
	_ = vfs.WriteFile(db.cfg.FS, path.Join(db.cfg.Dir, suspectFile), []byte(cause.Error()+"\n")) // without it, the scrub finds the corruption again
}

// verifyIfSuspect fails the database if corruption was seen before, and is still there. It may have been in memory or in
// a cable instead.
func (db *DB) verifyIfSuspect() {
	marker := path.Join(db.cfg.Dir, suspectFile)
	if db.cfg.ReadOnly {
		db.verify(0)
		return
	}
	if _, err := db.cfg.FS.Stat(marker); err != nil {
		return
	}
	if db.verify(0); db.Err() == nil {
		db.cfg.Logger.Warn("a database was read wrongly before, but its files are intact; check the memory and the disk", "dir", db.cfg.Dir)
		db.Fail(db.cfg.FS.Remove(marker))
	}
}

func (db *DB) scrubPeriodically() {
	for pause := minScrubPause; concurrent.Sleep(db.life, pause); {
		db.verify(scrubRest)
		pause = min(max(time.Duration(db.Bytes()/scrubRate)*time.Second, minScrubPause), maxScrubPause)
	}
}

// verify reads all tables past the cache, and fails the database if one is corrupt. It rests after each for a multiple
// of the time that it took.
func (db *DB) verify(rest time.Duration) {
	levels, err := db.engine.SSTables()
	db.failRead(err)
	for _, tables := range levels {
		for _, t := range tables {
			began := time.Now()
			name := t.BackingSSTNum.String() + tableSuffix
			if err := db.verifyTable(path.Join(db.cfg.Dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) { // or it has been compacted
				db.failRead(fmt.Errorf("%s: %w", name, err))
			}
			if !concurrent.Sleep(db.life, min(rest*time.Since(began), maxScrubRest)) {
				return
			}
		}
	}
}

func (db *DB) verifyTable(name string) error {
	f, err := db.files.Open(name)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(context.Background(), readable, db.options.MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	return errors.Join(r.ValidateBlockChecksums(), r.Close())
}
