package raftlog

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gopherwood/internal/platform/vfs"
)

// Move moves the segments of the closed log in dir to a new directory in parent, or into dir itself if parent is "".
//
//  1. the location file marks the target as Discard
//  2. the files are copied and synced
//  3. the location file makes the target Current, and marks the source as Discard
//  4. the source is removed
//
// So the file names one complete copy at any time. After a crash, Attach or the next Move removes the other.
func Move(fsys vfs.FS, dir, parent string) error {
	from, err := Attach(fsys, dir, parent)
	if err != nil || parent == "" && from == dir || parent != "" && from == filepath.Join(parent, filepath.Base(from)) && from != dir {
		return err
	}
	loc, err := readLocation(fsys, dir)
	if err != nil {
		return err
	}
	to := dir
	if parent != "" {
		var random [8]byte
		_, _ = rand.Read(random[:]) // crypto/rand never returns an error
		if loc.Discard, err = newPlace(dir, parent, placePrefix+seqName(binary.LittleEndian.Uint64(random[:]), "")); err != nil {
			return err
		}
		if err := loc.write(fsys, dir); err != nil {
			return err
		}
		to = loc.Discard.path()
	}
	if err := copySegments(fsys, from, to); err != nil {
		_ = loc.tidy(fsys, dir) // frees a disk that the copy has filled; otherwise the next Attach does
		return err
	}
	loc.Current, loc.Discard = loc.Discard, loc.Current
	if err := loc.write(fsys, dir); err != nil {
		return err
	}
	return loc.tidy(fsys, dir)
}

// Attach is Locate for the owner of the closed log in dir. It records where the segments are now, and removes what an
// interrupted Move has left.
func Attach(fsys vfs.FS, dir, parent string) (segments string, err error) {
	loc, err := readLocation(fsys, dir)
	if err != nil || loc.Format == 0 {
		return dir, err
	}
	if segments, err = loc.find(fsys, dir, []string{parent}); err != nil {
		return "", err
	}
	if err := fsys.SyncDir(dir); err != nil { // a process may have died before its location file was durable
		return "", err
	}
	if loc.Current != nil {
		found, err := newPlace(dir, filepath.Dir(segments), loc.Current.Name)
		if err == nil {
			err = loc.checkOriginal(fsys, dir, found)
		}
		if err == nil && *found != *loc.Current {
			loc.Current = found
			err = loc.write(fsys, dir)
		}
		if err != nil {
			return "", err
		}
	}
	return segments, loc.tidy(fsys, dir)
}

// checkOriginal keeps a copy of the log's directory from taking the segments of the original.
func (loc placement) checkOriginal(fsys vfs.FS, dir string, found *place) error {
	home, err := filepath.Abs(dir)
	if err != nil || found.Parent != loc.Current.Parent || vfs.SameDir(home, loc.Home) {
		return err
	}
	if original, _ := readLocation(fsys, loc.Home); original.Current != nil && original.Current.Name == found.Name {
		return fmt.Errorf("raftlog: %s is a copy of %s, which uses the segments in %s; give the copy its own copy of them, or remove the original",
			dir, loc.Home, found.path())
	}
	return nil
}

// tidy removes every copy of the segments but the current one.
func (loc placement) tidy(fsys vfs.FS, dir string) error {
	if loc.Current != nil {
		if err := removeFiles(fsys, dir, isSegmentFile); err != nil {
			return err
		}
	}
	if loc.Discard == nil {
		return nil
	}
	if stale := loc.Discard.path(); exists(fsys, stale) {
		if err := removeFiles(fsys, stale, func(string) bool { return true }); err != nil {
			return err
		}
	}
	if exists(fsys, loc.Discard.Parent) { // a process may have died before its removal of the copy was durable
		if err := removeDurably(fsys, loc.Discard.Parent, loc.Discard.Name); err != nil {
			return err
		}
	}
	loc.Discard = nil
	return loc.write(fsys, dir)
}

// Clear removes the files of the closed log in dir, wherever they are, except the entries of dir that are named in keep.
func Clear(fsys vfs.FS, dir string, keep ...string) error {
	if !exists(fsys, dir) {
		return nil
	}
	loc, err := readLocation(fsys, dir)
	if err == nil && loc.Format != 0 {
		err = loc.tidy(fsys, dir)
	}
	if err == nil && loc.Current != nil {
		loc = placement{Discard: loc.Current}
		if err = loc.write(fsys, dir); err == nil {
			err = loc.tidy(fsys, dir)
		}
	}
	if err != nil {
		return err
	}
	return removeFiles(fsys, dir, func(name string) bool { return !slices.Contains(keep, name) })
}

func exists(fsys vfs.FS, dir string) bool {
	_, err := fsys.List(dir)
	return !errors.Is(err, fs.ErrNotExist)
}

func removeFiles(fsys vfs.FS, dir string, match func(name string) bool) error {
	names, err := fsys.List(dir)
	if names = slices.DeleteFunc(names, func(name string) bool { return !match(name) }); err != nil || len(names) == 0 {
		return err
	}
	return removeDurably(fsys, dir, names...)
}

func copySegments(fsys vfs.FS, from, to string) error {
	names, err := fsys.List(from)
	if err == nil {
		err = fsys.MkdirAll(to)
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		if !isSegmentFile(name) {
			continue
		}
		if err := vfs.CopyFile(fsys, filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return fsys.SyncDir(to)
}
