package database

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"gopherwood/internal/platform/vfs"
)

// DirName is the subdirectory of a replica's data directory that holds its database, so that both are moved and
// deleted together.
const DirName = "database"

// CheckRoom returns an error if a replica has a log but no database, and its disk may be too full for the conversion. It
// changes nothing, so the version that wrote the log still starts afterward.
func CheckRoom(fsys vfs.FS, replicaDir string) error {
	for _, converted := range []string{DirName, DirName + AsideSuffix} {
		if _, err := fsys.List(path.Join(replicaDir, converted)); err == nil {
			return nil
		}
	}
	var largest int64
	names, _ := fsys.List(path.Join(replicaDir, "log")) // a new replica has none
	for _, name := range names {
		if size, err := fsys.Stat(path.Join(replicaDir, "log", name)); err == nil && strings.HasSuffix(name, ".snap") {
			largest = max(largest, size)
		}
	}
	need := uint64(conversionFactor*largest + conversionBytes)
	if free, err := fsys.Free(replicaDir); len(names) > 0 && err == nil && free < need {
		return fmt.Errorf("converting %s to a database needs %d MiB, and its disk has %d MiB free: free some space, or start the previous version; nothing was changed",
			replicaDir, (need+1<<20-1)>>20, free>>20)
	}
	return nil
}

// SetAside renames a corrupt directory, and returns its new name. The first one stays, as it has the most data; later ones
// replace each other.
func SetAside(fsys vfs.FS, dir string) (string, error) {
	aside := dir + AsideSuffix
	if _, err := fsys.List(aside); err == nil {
		aside = dir + ".last" + AsideSuffix
	}
	if err := Remove(fsys, aside); err != nil {
		return "", err
	}
	if err := fsys.Rename(dir, aside); err != nil {
		return "", err
	}
	return aside, fsys.SyncDir(path.Dir(dir))
}

// AsideSuffix ends the name of a directory that was set aside.
const AsideSuffix = ".corrupt"

// Remove deletes a closed database, if there is one.
func Remove(fsys vfs.FS, name string) error {
	children, _ := fsys.List(name) // a file has none
	for _, child := range children {
		if err := Remove(fsys, path.Join(name, child)); err != nil {
			return err
		}
	}
	if err := fsys.Remove(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// HasRecords reports whether the closed database in a directory may have any records.
func HasRecords(fsys vfs.FS, dir string) bool {
	names, _ := fsys.List(dir) // there may be none
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, tableSuffix) })
}

// Copy replaces the database in one directory by a durable copy of that in another, which is closed. If there is none, the
// copy is empty.
func Copy(fsys vfs.FS, from, to string) error {
	names, err := fsys.List(from)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := errors.Join(Remove(fsys, to), fsys.MkdirAll(to)); err != nil {
		return err
	}
	for _, name := range names {
		if err := vfs.CopyFile(fsys, path.Join(from, name), path.Join(to, name)); err != nil {
			return err
		}
	}
	return fsys.SyncDir(to)
}
