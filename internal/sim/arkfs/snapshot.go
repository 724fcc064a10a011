package arkfs

import (
	"cmp"
	"maps"
	"slices"
)

// snapshot is what a backup of the metadata may contain.
type snapshot struct {
	began, ended moment
	tables       int // chain tables that it has at least
	paths        map[string][]*file
	synced       map[*file]int
}

// snapshot describes the backup that take makes.
func (m *model) snapshot(tables int, take func()) snapshot {
	s := snapshot{tables: tables, paths: map[string][]*file{}, synced: map[*file]int{}}
	s.began = m.locked(func() {
		for _, f := range m.files {
			s.synced[f] = f.synced
		}
	})
	take()
	s.ended = m.locked(func() {
		for path := range m.paths {
			s.paths[path] = m.candidatesLocked(path, s.began)
		}
	})
	return s
}

// restore takes names and lengths back to a snapshot. Chunks keep their newest contents, but those of files that were
// removed since may be gone. It returns the files that lose their names.
func (m *model) restore(s snapshot) (orphans []*file) {
	m.locked(func() {
		existed := map[*file]bool{}
		for _, e := range m.certainLocked("") {
			existed[e.file] = true
		}
		results := maps.Clone(s.paths)
		for path := range m.paths {
			if results[path] == nil {
				results[path] = []*file{nil}
			}
		}
		m.restored, m.backup, m.firstBackup = m.now, s, min(cmp.Or(m.firstBackup, s.began), s.began)
		m.replaceLocked(results)
		for c := range m.pending {
			m.allowLocked((*c)())
		}
		named := m.namedLocked()
		for _, f := range m.files {
			f.goBackTo(s, named[f])
			switch {
			case named[f] && !existed[f]:
				f.mayLose(s.began)
			case !named[f] && existed[f] && !f.atRisk:
				f.unrouted = int(f.attr.Layout.Table) >= s.tables
				orphans = append(orphans, f)
			}
		}
	})
	return orphans
}

// namedLocked is the files that may have a name.
func (m *model) namedLocked() map[*file]bool {
	named := map[*file]bool{}
	for path := range m.paths {
		for _, f := range m.candidatesLocked(path, m.now) {
			named[f] = true
		}
	}
	return named
}

// mayBeOverwritten reports whether a path may lead to a file with a write that a restored backup does not know of.
func (m *model) mayBeOverwritten(path string) (may bool) {
	m.each(path, func(f *file) {
		may = may || f.early || m.restored != 0 && slices.ContainsFunc(f.writes, func(w *write) bool { return w.synced > m.firstBackup })
	})
	return may
}

// noteRecovered marks the files that were begun after a snapshot, once the cluster serves again from it.
func (m *model) noteRecovered(s snapshot, oldCopy bool) {
	m.locked(func() {
		for _, f := range m.files {
			if _, older := s.synced[f]; !older {
				f.early, f.retried = f.early || oldCopy, true
			}
		}
	})
}

// overwritten lists the files whose bytes were certainly changed between the backup and its restore. A chunk only has the
// time of its last write, so files that may have been written since the restore are left out. That time is certain to follow
// the backup only if the writer has heard from the metadata servers since.
func (m *model) overwritten() (paths []string) {
	m.locked(func() {
		for _, e := range m.certainLocked("") {
			length := max(len(e.file.initial), m.backup.synced[e.file])
			changed := slices.ContainsFunc(e.file.writes, func(w *write) bool { return w.after > m.backup.ended && w.off < length })
			later := slices.ContainsFunc(e.file.writes, func(w *write) bool { return w.acked > m.restored })
			if changed && !later && !e.file.atRisk {
				paths = append(paths, e.path)
			}
		}
	})
	return paths
}
