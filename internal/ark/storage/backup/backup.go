// Package backup keeps backups of the metadata on a storage server's disk, as ordinary files that need no server to be
// found and verified:
//
//	DISK/backups/FILESYSTEM/20260102T143005Z-EPOCH-INDEX.backup
//
// The metadata leader makes them (package leader), and package recovery rebuilds a metadata server from one.
package backup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/vfs"
)

const (
	// DirName is the directory of a disk that has the backups.
	DirName = "backups"
	// Suffix ends the name of each.
	Suffix = ".backup"

	partName   = "incoming.part"
	timeLayout = "20060102T150405Z"
)

// Store is the backups of one file system on one disk. It leaves all other files alone.
type Store struct {
	fs  vfs.FS
	dir string
}

// On returns the store in a disk's directory.
func On(fsys vfs.FS, disk string, fileSystem uint64) Store {
	return Store{fsys, path.Join(disk, DirName, fmt.Sprintf("%016x", fileSystem))}
}

func (s Store) path(b wire.StoredBackup) string { return path.Join(s.dir, nameOf(b)) }

func nameOf(b wire.StoredBackup) string {
	return fmt.Sprintf("%s-%d-%d%s", time.UnixMilli(b.TimeMs).UTC().Format(timeLayout), b.Epoch, b.Index, Suffix)
}

func parseName(name string) (b wire.StoredBackup, ok bool) {
	stamp, numbers, _ := strings.Cut(name, "-")
	at, err := time.Parse(timeLayout, stamp)
	if err == nil {
		_, err = fmt.Sscanf(numbers, "%d-%d", &b.Epoch, &b.Index)
	}
	b.TimeMs = at.UnixMilli()
	return b, err == nil && nameOf(b) == name
}

// List returns the backups, oldest first.
func (s Store) List() (all []wire.StoredBackup, err error) {
	names, err := s.fs.List(s.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, name := range names {
		if b, ok := parseName(name); ok && err == nil {
			b.Bytes, err = s.fs.Stat(s.path(b))
			all = append(all, b)
		}
	}
	slices.SortFunc(all, wire.StoredBackup.Compare)
	return all, err
}

// Delete deletes a backup.
func (s Store) Delete(b wire.StoredBackup) error { return s.fs.Remove(s.path(b)) }

// DeleteIncomplete deletes what an interrupted [Writer] has left.
func (s Store) DeleteIncomplete() { _ = s.fs.Remove(path.Join(s.dir, partName)) } // there is usually nothing

// Writer adds a backup to a store, which has one at a time.
type Writer struct {
	store Store
	file  vfs.File
	Bytes int64 // written so far
}

// Create begins a backup.
func (s Store) Create() (*Writer, error) {
	if err := s.fs.MkdirAll(s.dir); err != nil {
		return nil, err
	}
	f, err := s.fs.Create(path.Join(s.dir, partName))
	return &Writer{store: s, file: f}, err
}

// Append adds data, and syncs them: one sync at the end of a large backup would look like a hung disk.
func (w *Writer) Append(data []byte) error {
	if _, err := w.file.WriteAt(data, w.Bytes); err != nil {
		return err
	}
	w.Bytes += int64(len(data))
	return w.file.Sync()
}

// Commit verifies the backup, and gives it its name.
func (w *Writer) Commit(epoch uint64) error {
	info, err := offline.VerifyBackup(io.NewSectionReader(w.file, 0, w.Bytes))
	if err != nil {
		return err
	}
	s, b := w.store, wire.StoredBackup{Epoch: epoch, Index: info.Index, TimeMs: info.Time.UnixMilli()}
	if err := s.fs.Rename(path.Join(s.dir, partName), s.path(b)); err != nil {
		return err
	}
	return s.fs.SyncDir(s.dir)
}

// Close ends the writer, and deletes the backup unless it is committed.
func (w *Writer) Close() {
	_ = w.file.Close() // what matters has been synced
	w.store.DeleteIncomplete()
}
