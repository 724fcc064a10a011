package server

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"gopherwood/internal/ark/storage/backup"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/vfs"
)

// MasterDirName is the directory of the metadata in a server's data directory.
const MasterDirName = "master"

const oldDataRemedy = `if no metadata server has its data any more, or only a minority, ` +
	`run "gopherwood ark recover"; to create an empty file system instead, move that data elsewhere`

// findOldData returns evidence that a file system has existed here, or nil. A metadata server that has lost its own
// directory then helps to bootstrap no empty one. It does not wait for a disk that hangs.
func findOldData(cfg *Config) *datadir.Evidence {
	found := make(chan string, 1+len(cfg.Disks))
	go func() { found <- strayMetadata(cfg.Env.fs(cfg.Dir), cfg.Dir) }()
	for _, dir := range cfg.Disks {
		go func() { found <- usedDisk(cfg.Env.fs(dir), dir) }()
	}
	late := time.After(roomTimeout)
	for range cap(found) {
		select {
		case what := <-found:
			if what != "" {
				return &datadir.Evidence{What: what, Remedy: oldDataRemedy}
			}
		case <-late:
			return nil
		}
	}
	return nil
}

func usedDisk(fsys vfs.FS, dir string) string {
	if chunkstore.PeekIdentity(fsys, dir).FileSystem != 0 {
		return fmt.Sprintf("the disk in %s belongs to a file system", dir)
	}
	if names, _ := fsys.List(filepath.Join(dir, backup.DirName)); len(names) > 0 {
		return fmt.Sprintf("the disk in %s has backups of a file system", dir)
	}
	return ""
}

// strayMetadata finds metadata that was moved aside, or restored to the wrong place.
func strayMetadata(fsys vfs.FS, dataDir string) string {
	places := []string{dataDir}
	names, _ := fsys.List(dataDir) // it may not exist yet
	for _, name := range names {
		if dir := filepath.Join(dataDir, name); name != MasterDirName && isSetAside(name) {
			places = append(places, dir, filepath.Join(dir, MasterDirName))
		}
	}
	for _, dir := range places {
		if _, err := fsys.Stat(chunkstore.ReplicaIdentity(dir)); err == nil {
			return fmt.Sprintf("%s holds metadata", dir)
		}
	}
	return ""
}

// isSetAside reports whether a name in a data directory is one under which metadata is commonly kept.
func isSetAside(name string) bool {
	return strings.HasPrefix(name, MasterDirName) || strings.HasPrefix(name, "old")
}

// roomTimeout is how long a start waits for a disk's answer to checkRoom. One that hangs is checked when it is opened.
const roomTimeout = 2 * time.Second

// checkRoom returns an error if a disk is too full to be converted. It runs before the metadata is, so that the previous
// version still starts afterward.
func checkRoom(cfg *Config) error {
	return errors.Join(concurrent.Map(cfg.Disks, func(dir string) error {
		check := func() error { return chunkstore.CheckRoom(cfg.Env.fs(dir), dir) }
		return concurrent.CallWithin(roomTimeout, nil, check)
	})...)
}
