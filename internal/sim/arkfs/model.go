package arkfs

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// model says what each path may contain. An operation adds its result to the possibilities when it begins, and removes
// the others when it succeeds. If it fails both remain, and no client changes that path again. Any goroutine may use
// the model.
type model struct {
	mu          sync.Mutex
	now         moment
	restored    moment   // when the metadata last went back in time
	backup      snapshot // to which they went
	firstBackup moment   // when the earliest one that was restored began
	paths       map[string][]binding
	files       []*file
	pending     map[*change]bool
}

// binding says that a path may lead to a file, or with nil to nothing, until some moment.
type binding struct {
	file  *file
	until moment
}

// change is a namespace operation: it returns what it would make of each path. It is called with model.mu held.
type change func() map[string][]*file

func newModel() *model { return &model{paths: map[string][]binding{}, pending: map[*change]bool{}} }

// locked runs do at a new moment, and returns that.
func (m *model) locked(do func()) moment {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now++
	do()
	return m.now
}

func (m *model) tick() moment { return m.locked(func() {}) }

// candidatesLocked is all that a path may have led to since a moment.
func (m *model) candidatesLocked(path string, since moment) (files []*file) {
	if m.paths[path] == nil {
		m.paths[path] = []binding{{nil, never}}
	}
	for _, b := range m.paths[path] {
		if b.until > since && !slices.Contains(files, b.file) {
			files = append(files, b.file)
		}
	}
	return files
}

func (m *model) allowLocked(results map[string][]*file) {
	for path, files := range results {
		known := m.candidatesLocked(path, m.now)
		for _, f := range files {
			if !slices.Contains(known, f) {
				m.paths[path] = append(m.paths[path], binding{f, never})
			}
		}
	}
}

func (m *model) replaceLocked(results map[string][]*file) {
	for path := range results {
		for i, b := range m.paths[path] {
			m.paths[path][i].until = min(b.until, m.now)
		}
	}
	m.allowLocked(results)
}

// apply performs an operation. Its outcome is unknown if it fails, or if the metadata are restored meanwhile.
func (m *model) apply(c change, operation func() error) error {
	var results map[string][]*file
	began := m.locked(func() {
		results, m.pending[&c] = c(), true
		m.allowLocked(results)
	})
	err := operation()
	m.locked(func() {
		if delete(m.pending, &c); err == nil && m.restored < began {
			m.replaceLocked(results)
		}
	})
	return err
}

func (m *model) create(path string, f *file, operation func() error) error {
	m.locked(func() { m.files = append(m.files, f) })
	return m.apply(func() map[string][]*file { return map[string][]*file{path: {f}} }, operation)
}

func (m *model) rename(from, to string, operation func() error) error {
	return m.apply(func() map[string][]*file {
		return map[string][]*file{from: {nil}, to: m.candidatesLocked(from, m.now)}
	}, operation)
}

// remove removes a file or a directory tree.
func (m *model) remove(root string, operation func() error) error {
	return m.apply(func() map[string][]*file {
		results := map[string][]*file{}
		for path := range m.paths {
			if path == root || strings.HasPrefix(path, root+"/") {
				results[path] = []*file{nil}
			}
		}
		return results
	}, operation)
}

func (m *model) write(f *file, off int, data []byte, after moment, operation func() error) error {
	w := &write{off: off, data: data, after: after, acked: never, synced: never}
	m.locked(func() {
		f.writes = append(f.writes, w)
		if after < m.restored { // The handle has lost its session, so it can't report a greater length.
			f.mayTrim(w)
		}
	})
	err := operation()
	if err == nil {
		m.locked(func() { w.acked = m.now })
	}
	return err
}

// unlessRestored runs do if the metadata have not gone back in time since a moment, and reports whether it has.
func (m *model) unlessRestored(since moment, do func()) (done bool) {
	m.locked(func() {
		if done = m.restored < since; done {
			do()
		}
	})
	return done
}

// entry is a path that certainly leads to a file.
type entry struct {
	path string
	file *file
}

// certain lists the entries whose paths begin with prefix, sorted.
func (m *model) certain(prefix string) (all []entry) {
	m.locked(func() { all = m.certainLocked(prefix) })
	return all
}

func (m *model) certainLocked(prefix string) (all []entry) {
	for _, path := range slices.Sorted(maps.Keys(m.paths)) {
		if c := m.candidatesLocked(path, m.now); strings.HasPrefix(path, prefix) && len(c) == 1 && c[0] != nil {
			all = append(all, entry{path, c[0]})
		}
	}
	return all
}

// allPaths lists the paths that were ever used.
func (m *model) allPaths() (all []string) {
	m.locked(func() { all = slices.Sorted(maps.Keys(m.paths)) })
	return all
}

// each visits the files that a path may lead to, with the model locked.
func (m *model) each(path string, visit func(*file)) {
	m.locked(func() {
		for _, f := range m.candidatesLocked(path, m.now) {
			if f != nil {
				visit(f)
			}
		}
	})
}

// observation is the result of a read.
type observation struct {
	absent bool
	length int // of the file
	off    int
	data   []byte
}

// beginRead returns the judge of a read that begins now.
func (m *model) beginRead(path string) func(observation) error {
	synced := map[*file]int{}
	began := m.tick()
	m.each(path, func(f *file) { synced[f] = f.synced })
	return func(o observation) error {
		m.mu.Lock()
		defer m.mu.Unlock()
		var all []error
		for _, f := range m.candidatesLocked(path, began) {
			err := o.matches(f, began, synced[f])
			if err == nil {
				return nil
			}
			all = append(all, err)
		}
		return errors.Join(all...)
	}
}

func (o observation) matches(f *file, began moment, synced int) error {
	switch {
	case f == nil && o.absent:
		return nil
	case f == nil:
		return errors.New("the file should not exist")
	case o.absent:
		return errors.New("the file should exist")
	}
	shortest := max(len(f.initial), min(synced, f.synced)) // a restore during the read lowers f.synced
	if o.length < shortest || o.length > f.maxLength() {
		return fmt.Errorf("inode %d has length %d, want %d to %d", f.attr.ID, o.length, shortest, f.maxLength())
	}
	return f.compare(began, o.off, o.data)
}
