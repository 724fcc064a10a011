package adminserver

import (
	"cmp"
	"slices"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/state/tree"
)

// What dump, wchc and wchp list, as text and over HTTP. Each list is bounded by maxListed.

// listBound counts the paths of one answer.
type listBound struct{ paths, bytes int }

// add counts a path, and reports whether there is room for more.
func (l *listBound) add(path string) bool {
	l.paths++
	l.bytes += len(path)
	return !l.isReached()
}

func (l *listBound) isReached() bool { return l.paths >= maxListed || l.bytes >= maxListedBytes }

// sessions are those of the ensemble, by id.
func (o *Operator) sessions() (infos []tree.SessionInfo) {
	o.srv.Read(func(t *tree.Tree) {
		t.Sessions(func(i tree.SessionInfo) bool {
			infos = append(infos, i)
			return len(infos) < maxListed
		})
	})
	slices.SortFunc(infos, func(a, b tree.SessionInfo) int { return cmp.Compare(a.ID, b.ID) })
	return infos
}

// expiries are the sessions by when they expire; false unless this server keeps track of that.
func (o *Operator) expiries() (due map[int64][]int64, ok bool) {
	due, ok = o.srv.Expiries(maxListed)
	for _, ids := range due {
		slices.Sort(ids)
	}
	return due, ok
}

// ephemerals are the ephemeral nodes by their session.
func (o *Operator) ephemerals(shown access.Paths, bound *listBound) map[int64][]string {
	owners := o.sessions()
	all := make(map[int64][]string)
	o.srv.Read(func(t *tree.Tree) {
		for _, owner := range owners {
			t.Ephemerals(owner.ID, "/", func(path string) bool {
				all[owner.ID] = append(all[owner.ID], shown.Mask(t, path))
				return bound.add(path)
			})
			if bound.isReached() {
				break
			}
		}
	})
	return all
}

// watched are the server's watches: which session watches which paths.
func (o *Operator) watched(shown access.Paths, bound *listBound) map[int64][]string {
	all := o.srv.Watched(bound.add)
	for _, paths := range all {
		for some := range slices.Chunk(paths, pathsPerLock) {
			o.srv.Read(func(t *tree.Tree) {
				for i, path := range some {
					some[i] = shown.Mask(t, path)
				}
			})
		}
		slices.Sort(paths)
	}
	return all
}

// watchedPath is a path and the sessions that watch it.
type watchedPath struct {
	path     string
	sessions []int64
}

// byPath turns watched around. Paths and sessions are in order.
func byPath(watched map[int64][]string) []watchedPath {
	var all []watchedPath
	for id, paths := range watched {
		all = slices.Grow(all, len(paths))
		for _, path := range paths {
			all = append(all, watchedPath{path, []int64{id}})
		}
	}
	slices.SortFunc(all, func(a, b watchedPath) int {
		return cmp.Or(cmp.Compare(a.path, b.path), cmp.Compare(a.sessions[0], b.sessions[0]))
	})
	merged := all[:0]
	for _, w := range all {
		if last := len(merged) - 1; last >= 0 && merged[last].path == w.path {
			merged[last].sessions = append(merged[last].sessions, w.sessions...)
		} else {
			merged = append(merged, w)
		}
	}
	return merged
}

// digestVersion is the format of the state's digest; ZooKeeper's is 2, of another construction.
const digestVersion = 1

// digest is the state's digest and the zxid that it is of.
func (o *Operator) digest() (zxid int64, digest uint64) {
	o.srv.Read(func(t *tree.Tree) { zxid, digest = t.LastZxid(), t.Digest() })
	return zxid, digest
}
