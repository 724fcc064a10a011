package storage

import (
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"gopherwood/internal/vfs"
)

// deletedFiles tracks files that the server needs at its next start, and that have been deleted while it runs. It keeps
// serving from its open files: if all servers are affected, those are the only data left.
type deletedFiles struct {
	mu    sync.Mutex
	names map[string]bool // guarded by mu
}

// watch checks that the files exist, until the server stops. Each file system needs its own goroutine, as it may hang.
func (d *deletedFiles) watch(s *Server, fsys vfs.FS, needed func() bool, names ...string) {
	for s.sleep(fileCheckInterval) {
		for _, name := range names {
			_, err := fsys.Stat(name)
			if err != nil { // it may be a directory
				_, err = fsys.List(name)
			}
			if d.note(name, errors.Is(err, fs.ErrNotExist) && needed()) {
				s.cfg.Logger.Error("a file has been deleted, so its directory will not survive a restart: see gopherwood ark status", "file", name)
			}
		}
	}
}

// note reports whether a file is newly missing.
func (d *deletedFiles) note(name string, missing bool) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !missing {
		delete(d.names, name)
		return false
	}
	if d.names == nil {
		d.names = make(map[string]bool)
	}
	known := d.names[name]
	d.names[name] = true
	return !known
}

func (d *deletedFiles) list() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.names))
}
