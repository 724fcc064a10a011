package client

import (
	"maps"
	"slices"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// watchKind is the table of the server that a watch is in (ZKWatchManager has the same five).
type watchKind uint8

const (
	kindData watchKind = iota
	kindExist
	kindChild
	kindPersistent
	kindRecursive
	watchKinds
)

// firedBy is the one-shot kinds that an event concerns.
var firedBy = map[zk.EventType][]watchKind{
	zk.EventNodeCreated:         {kindData, kindExist},
	zk.EventNodeDataChanged:     {kindData, kindExist},
	zk.EventNodeDeleted:         {kindData, kindExist, kindChild},
	zk.EventNodeChildrenChanged: {kindChild},
}

// selectedBy is the kinds that a watcher type means (DataTree.removeWatch).
var selectedBy = map[zk.WatcherType][]watchKind{
	zk.WatcherChildren:            {kindChild},
	zk.WatcherData:                {kindData, kindExist},
	zk.WatcherPersistent:          {kindPersistent},
	zk.WatcherPersistentRecursive: {kindRecursive},
	zk.WatcherAny:                 {kindData, kindExist, kindChild, kindPersistent, kindRecursive},
}

// watchSet is the client's live watches by kind and full path. It has no lock; Client.mu guards it.
// A path is in a map only with at least one watch, and no watch in the set is over.
type watchSet [watchKinds]map[string][]*Watch

// register puts a watch where the answer to its request says: exists watches a node that is there for its data, one
// that is missing for its creation; the others leave a watch only on success.
func (s *watchSet) register(w *Watch, code zk.Code) {
	switch {
	case w.kind == kindExist && code == zk.ErrNoNode:
	case code != zk.OK:
		return
	case w.kind == kindExist:
		w.kind = kindData
	}
	if s[w.kind] == nil {
		s[w.kind] = make(map[string][]*Watch)
	}
	s[w.kind][w.fullPath] = append(s[w.kind][w.fullPath], w)
}

func (s *watchSet) remove(w *Watch) {
	m := s[w.kind]
	list := slices.DeleteFunc(m[w.fullPath], func(x *Watch) bool { return x == w })
	if len(list) == 0 {
		delete(m, w.fullPath)
		return
	}
	m[w.fullPath] = list
}

// has says whether any watch is on exactly this path.
func (s *watchSet) has(fullPath string) bool {
	return slices.ContainsFunc(s[:], func(m map[string][]*Watch) bool { return len(m[fullPath]) > 0 })
}

// take empties one path of one kind.
func (s *watchSet) take(kind watchKind, fullPath string) []*Watch {
	list := s[kind][fullPath]
	delete(s[kind], fullPath)
	return list
}

// fire hands the event to those whom it concerns (ZKWatchManager.materialize).
func (s *watchSet) fire(fullPath string, e Event) {
	once := firedBy[e.Type]
	if once == nil { // a type that no request of this client brings about
		return
	}
	for _, kind := range once {
		for _, w := range s.take(kind, fullPath) {
			w.events <- e // it has room for its only event
			w.endLocked(nil)
		}
	}
	s.offer(kindPersistent, fullPath, e)
	if e.Type == zk.EventNodeChildrenChanged || len(s[kindRecursive]) == 0 {
		return
	}
	for p := fullPath; ; p = zk.Parent(p) {
		s.offer(kindRecursive, p, e)
		if p == zk.Root {
			return
		}
	}
}

// offer hands the event to the persistent watches of one kind on one path, and ends those that are full.
func (s *watchSet) offer(kind watchKind, fullPath string, e Event) {
	for _, w := range slices.Clone(s[kind][fullPath]) {
		select {
		case w.events <- e:
		default:
			w.dropLocked(ErrWatchOverflow)
		}
	}
}

// tellPersistent gives every persistent watch the event that says that others may have been missed.
func (s *watchSet) tellPersistent() {
	for _, kind := range []watchKind{kindPersistent, kindRecursive} {
		for _, fullPath := range s.paths(kind) {
			s.offer(kind, fullPath, Event{Type: zk.EventNone, Path: s[kind][fullPath][0].path})
		}
	}
}

// end ends the watches of one path that a removeWatches request selects.
func (s *watchSet) end(fullPath string, t zk.WatcherType, err error) {
	for _, kind := range selectedBy[t] {
		for _, w := range s.take(kind, fullPath) {
			w.endLocked(err)
		}
	}
}

// endAll ends every watch.
func (s *watchSet) endAll(err error) {
	for _, byPath := range s {
		for fullPath := range byPath {
			s.end(fullPath, zk.WatcherAny, err)
		}
	}
}

func (s *watchSet) paths(kind watchKind) []string {
	return slices.Sorted(maps.Keys(s[kind]))
}

// appendRearm appends the setWatches requests that arm all watches again, and says how many there are. Servers before
// 3.6 know only the older request, which is used as long as no watch is persistent.
func (s *watchSet) appendRearm(b []byte, zxid int64) ([]byte, int) {
	requests := 0
	empty := [watchKinds][]string{{}, {}, {}, {}, {}} // a null vector is not what clients send
	batch, size := empty, 0
	flush := func() {
		if size > 0 {
			b = appendSetWatches(b, zxid, &batch)
			requests++
			batch, size = empty, 0
		}
	}
	for kind := range watchKinds {
		for _, p := range s.paths(kind) {
			batch[kind] = append(batch[kind], p)
			if size += len(p) + 4; size >= setWatchesBytes {
				flush()
			}
		}
	}
	flush()
	return b, requests
}

func appendSetWatches(b []byte, zxid int64, batch *[watchKinds][]string) []byte {
	req := wire.SetWatches2{
		SetWatches: wire.SetWatches{
			RelativeZxid: zxid,
			DataWatches:  batch[kindData],
			ExistWatches: batch[kindExist],
			ChildWatches: batch[kindChild],
		},
		PersistentWatches:          batch[kindPersistent],
		PersistentRecursiveWatches: batch[kindRecursive],
	}
	if len(req.PersistentWatches)+len(req.PersistentRecursiveWatches) > 0 {
		return wire.AppendRequest(b, zk.XidSetWatches, zk.OpSetWatches2, &req)
	}
	return wire.AppendRequest(b, zk.XidSetWatches, zk.OpSetWatches, &req.SetWatches)
}
