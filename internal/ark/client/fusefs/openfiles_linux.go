package fusefs

import (
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/ark/metadata/namespace"
)

// openFiles has the files for which the kernel has handles.
type openFiles struct {
	mu  sync.Mutex
	all map[namespace.Inode]*openFile
}

// openFile is what the handles of a file share.
type openFile struct {
	id       namespace.Inode
	dir      namespace.Inode     // through which it was opened; 0 if that is not known
	dropping *semaphore.Weighted // held while stale pages are invalidated
	maps     mappedLocks

	mu        sync.Mutex // guards the fields below
	handles   []*handle  // oldest first
	writers   int        // handles that are open for writing
	uncached  int        // handles that bypass the page cache
	refreshed time.Time  // when its attributes were last requested for an open, or by mount.refresh
}

// add registers a handle whose attributes were requested at the given time, and sets its file.
func (o *openFiles) add(h *handle, dir namespace.Inode, requested time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.all == nil {
		o.all = make(map[namespace.Inode]*openFile)
	}
	f := o.all[h.id]
	if f == nil {
		f = &openFile{id: h.id, dir: dir, dropping: semaphore.NewWeighted(1)}
		o.all[h.id] = f
	}
	h.file = f
	f.mu.Lock()
	defer f.mu.Unlock()
	f.handles, f.refreshed = append(f.handles, h), requested
	f.countLocked(h, 1)
}

func (o *openFiles) remove(h *handle) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f := h.file
	f.mu.Lock()
	defer f.mu.Unlock()
	f.handles = slices.DeleteFunc(f.handles, func(one *handle) bool { return one == h })
	f.countLocked(h, -1)
	if len(f.handles) == 0 {
		delete(o.all, f.id)
	}
}

// get returns nil unless a file is open.
func (o *openFiles) get(id namespace.Inode) *openFile {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.all[id]
}

func (o *openFiles) list() []*openFile {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Values(o.all))
}

// beside returns the open files that may be in the same directory as one, including that.
func (o *openFiles) beside(f *openFile) []*openFile {
	return slices.DeleteFunc(o.list(), func(other *openFile) bool {
		return other.dir != f.dir && min(other.dir, f.dir) != 0
	})
}

func (f *openFile) countLocked(h *handle, by int) {
	if h.Access().Writes {
		f.writers += by
	}
	if h.uncached {
		f.uncached += by
	}
}

// fileState is a snapshot of an openFile.
type fileState struct {
	newest            *handle // nil if the file is not open; an older one may belong to a session that has ended
	writers, uncached int
	refreshed         time.Time
}

// state accepts a nil file.
func (f *openFile) state() (s fileState) {
	if f == nil {
		return s
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.handles) > 0 {
		s = fileState{f.handles[len(f.handles)-1], f.writers, f.uncached, f.refreshed}
	}
	return s
}

func (f *openFile) noteRefreshed(requested time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refreshed = requested
}
