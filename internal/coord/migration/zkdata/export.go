package zkdata

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strconv"

	"gopherwood/internal/platform/vfs"
)

// WriteDir makes dir a dataDir from which a stock ZooKeeper starts with the state s: a snapshot, the epochs, and myid
// unless myID is Absent, as for a standalone server. All servers of an ensemble need the same state.
//
// The directory may exist if it is empty. Files are renamed into place once all are complete and durable, myid last:
// without it no member of an ensemble starts. Only the current user may read them.
func WriteDir(fsys vfs.FS, dir string, myID int64, s *Snapshot) error {
	names, err := fsys.List(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot write ZooKeeper's files: %w", err)
	}
	for _, name := range names {
		if name != "lost+found" { // present if dir is the root of a file system
			return fmt.Errorf("%s is not empty (it contains %s): specify a new directory, so that nothing is overwritten",
				dir, name)
		}
	}
	d := newDir{fs: fsys, version: filepath.Join(dir, versionDir), myID: filepath.Join(dir, "myid")}
	err = d.write(myID, s)
	if err == nil {
		err = d.finish(myID)
	}
	if err != nil {
		d.discard()
		return fmt.Errorf("cannot write ZooKeeper's files: %w", err)
	}
	return nil
}

// tempSuffix ends the names of files that are being written.
const tempSuffix = ".unfinished"

// newDir is a dataDir that is being written.
type newDir struct {
	fs            vfs.FS
	version, myID string // the final paths of what is in it
}

// write writes all files under names that ZooKeeper doesn't look for.
func (d *newDir) write(myID int64, s *Snapshot) error {
	dir := d.version + tempSuffix
	if err := d.fs.MkdirAll(dir); err != nil {
		return err
	}
	snapshot := func(w io.Writer) error { return WriteSnapshot(w, s) }
	if err := vfs.WriteSynced(d.fs, filepath.Join(dir, fmt.Sprintf("snapshot.%x", s.Zxid)), snapshot); err != nil {
		return err
	}
	for _, name := range []string{"currentEpoch", "acceptedEpoch"} {
		if err := vfs.WriteSynced(d.fs, filepath.Join(dir, name), number(s.Zxid>>32)); err != nil {
			return err
		}
	}
	if myID != Absent {
		if err := vfs.WriteSynced(d.fs, d.myID+tempSuffix, number(myID)); err != nil {
			return err
		}
	}
	return d.fs.SyncDir(dir)
}

// number writes what readNumber reads.
func number(n int64) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.WriteString(w, strconv.FormatInt(n, 10))
		return err
	}
}

// finish renames the files into place, each durably before the next.
func (d *newDir) finish(myID int64) error {
	paths := []string{d.version, d.myID}
	if myID == Absent {
		paths = paths[:1]
	}
	for _, path := range paths {
		if err := d.fs.Rename(path+tempSuffix, path); err != nil {
			return err
		}
		if err := d.fs.SyncDir(filepath.Dir(path)); err != nil {
			return err
		}
	}
	return nil
}

// discard removes the temporary files, as far as it can: the disk may be full or broken.
func (d *newDir) discard() {
	dir := d.version + tempSuffix
	names, _ := d.fs.List(dir)
	for _, name := range names {
		_ = d.fs.Remove(filepath.Join(dir, name))
	}
	_ = d.fs.Remove(dir)
	_ = d.fs.Remove(d.myID + tempSuffix)
}
