package filewatch

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"

	"gopherwood/internal/platform/vfs"
)

// Deleted tracks files that a server needs at its next start, and that have been deleted while it runs. Such a server
// must keep running: if all servers are affected, their memory and open files are the only data left.
type Deleted struct {
	missing sync.Map // has the names of the files that were missing when they were last checked
	dirs    sync.Map // the fs.FileInfo of each directory, by name, from when it was first seen
}

// Check looks for files or directories, and returns those that are newly missing. One counts only if needed returns
// true after it was not found.
func (d *Deleted) Check(fsys vfs.FS, needed func() bool, names ...string) (lost []string) {
	for _, name := range names {
		_, err := fsys.Stat(name)
		if err != nil { // it may be a directory
			_, err = fsys.List(name)
		}
		missing := errors.Is(err, fs.ErrNotExist) || d.isReplaced(name)
		if missing && !needed() {
			missing = false
			d.dirs.Delete(name)
		}
		if !missing {
			d.missing.Delete(name)
		} else if _, known := d.missing.LoadOrStore(name, true); !known {
			lost = append(lost, name)
		}
	}
	return lost
}

// isReplaced reports whether a directory is another one by now, such as a copy. Writes to open files do not reach that.
func (d *Deleted) isReplaced(name string) bool {
	info, err := os.Stat(name)
	if err != nil || !info.IsDir() {
		return false
	}
	first, _ := d.dirs.LoadOrStore(name, info)
	return !os.SameFile(first.(fs.FileInfo), info)
}

// List returns the files that were missing when they were last checked.
func (d *Deleted) List() (names []string) {
	for name := range d.missing.Range {
		names = append(names, name.(string))
	}
	slices.Sort(names)
	return names
}
