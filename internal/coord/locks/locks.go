// Package locks keeps who holds every lock, election and office of a server's tree, and since when, which no node says.
//
//	the server's loop ── Changed(path) ──▶ discovery.Notes ──▶ one goroutine reads the tree ──▶ Held
//
// At the start it looks at the ephemeral nodes of all sessions: each lock that a living program uses has one. Whom
// others may know of is up to whoever asks: it reads everything.
package locks

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gopherwood/internal/coord/discovery"
	"gopherwood/internal/coord/locks/lockstate"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/zk"
)

const (
	// maxKnown bounds the locks that are known, and MaxPlaces the nodes of one that are read.
	maxKnown  = 1 << 17
	MaxPlaces = 100_000
	// pause is that between two looks at those that have changed; it is share times as long as the look at least.
	pause = 100 * time.Millisecond
	share = 50
	// atOnce is how many sessions, or nodes, are read while the tree can't change.
	atOnce = 256
)

// Held is a lock, an election or an office.
type Held struct {
	Office   string // what it is for people; "": a lock or an election, whose node is above those of its holders
	Kind     string
	By       []string
	Head     string // the first holder's node
	Session  int64  // and session; 0: it has none
	Since    time.Time
	Certain  bool // else it may hold it for less: it did already when this server started
	Together int  // how many hold it
	Waiting  int
	Problems []string
}

// Locks are those of one server's tree.
type Locks struct {
	notes *discovery.Notes

	mu sync.RWMutex
	// guarded by mu
	known  map[string]Held
	loaded bool
	full   bool // there are more than maxKnown
}

// New is empty.
func New() *Locks {
	return &Locks{notes: discovery.NewNotes(maxKnown, pause, share), known: map[string]Held{}}
}

// Changed notes a node that was made, changed or deleted, if it matters; deep with the root: everything may be another.
// It does not wait.
func (l *Locks) Changed(path string, deep bool) {
	if deep && path == zk.Root {
		l.notes.AddAll()
	} else if at, matters := whose(path); matters {
		l.notes.Add(at)
	}
}

// whose is the lock or the office that a change of a node is about.
func whose(path string) (at string, matters bool) {
	if lockstate.IsPlace(path[strings.LastIndexByte(path, '/')+1:]) {
		return zk.Parent(path), true
	}
	_, matters = lockstate.Office(path)
	return path, matters
}

// Start looks at everything, and from then on at what changes, until Close.
func (l *Locks) Start(src discovery.Source) {
	l.notes.Start(func(paths []string, all bool) { l.refresh(src, paths, all) })
}

// Close ends the looking.
func (l *Locks) Close() { l.notes.Close() }

// refresh looks at what has changed.
func (l *Locks) refresh(src discovery.Source, paths []string, all bool) {
	if all {
		paths = inUse(src)
		l.mu.Lock()
		l.known, l.loaded, l.full = map[string]Held{}, false, false
		l.mu.Unlock()
	}
	for _, path := range paths {
		if concurrent.IsClosed(l.notes.Done()) {
			return
		}
		l.look(src, path)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.loaded = true
	if l.full && len(l.known) < maxKnown*9/10 { // for those that were left out
		l.notes.AddAll()
	}
}

// inUse is where sessions have ephemeral nodes that hold something, or wait for it.
func inUse(src discovery.Source) []string {
	var sessions []int64
	src.Read(func(t *tree.Tree) {
		t.Sessions(func(s tree.SessionInfo) bool {
			sessions = append(sessions, s.ID)
			return true
		})
	})
	paths := map[string]bool{}
	for some := range slices.Chunk(sessions, atOnce) {
		src.Read(func(t *tree.Tree) {
			for _, id := range some {
				t.Ephemerals(id, zk.Root, func(path string) bool {
					if at, matters := whose(path); matters {
						paths[at] = true
					}
					return true
				})
			}
		})
	}
	return slices.Sorted(maps.Keys(paths))
}

// look finds out who holds what is at a path now.
func (l *Locks) look(src discovery.Source, path string) {
	h, there := officer(src, path)
	if !there {
		h, there = first(src, path)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	old, known := l.known[path]
	switch {
	case !there:
		delete(l.known, path)
		return
	case !known && len(l.known) >= maxKnown:
		l.full = true
		return
	case known && old.Head == h.Head:
		h.Since, h.Certain = old.Since, old.Certain
	case known: // it was in line already, or has come a moment ago
		h.Since, h.Certain = time.Now(), true
	default:
		h.Certain = l.loaded || h.Office != ""
	}
	l.known[path] = h
}

// officer is who has an office, which is a node of its own.
func officer(src discovery.Source, path string) (h Held, there bool) {
	what, ok := lockstate.Office(path)
	if !ok {
		return h, false
	}
	src.Read(func(t *tree.Tree) {
		s, code := t.Exists(path, super)
		if there = code == zk.OK && s.EphemeralOwner != 0; there {
			h = Held{Office: what, Kind: "office", Head: strconv.FormatInt(s.Czxid, 16), Session: s.EphemeralOwner, Since: time.UnixMilli(s.Ctime), Together: 1}
		}
	})
	return h, there
}

// first is who is first below a node.
func first(src discovery.Source, path string) (h Held, there bool) {
	line, ok := lockstate.Read(Places(src, path))
	if !ok {
		return h, false
	}
	h = Held{Kind: line.Kind, By: line.By, Together: len(line.Holders), Waiting: len(line.Waiting), Problems: line.Problems}
	if len(line.Holders) > 0 {
		head := &line.Holders[0]
		h.Head, h.Session, h.Since = head.Name, head.Session, time.UnixMilli(head.MadeMs)
	}
	return h, true
}

// super may read everything.
var super = []zk.ID{{Scheme: tree.SchemeSuper}}

// Places are the nodes below one, as package lockstate takes them: those that hold something or wait, the oldest MaxPlaces
// of them, and one of the others, if there are any.
func Places(src discovery.Source, path string) (all []lockstate.Node) {
	stranger := ""
	discovery.EachChild(src, path, super, func(name []byte) { // the newest first
		if !lockstate.IsPlace(string(name)) {
			stranger = cmp.Or(stranger, string(name))
			return
		}
		if all = append(all, lockstate.Node{Name: string(name)}); len(all) == 2*MaxPlaces {
			all = append(all[:0], all[MaxPlaces:]...)
		}
	})
	there := all[max(0, len(all)-MaxPlaces):]
	all = nil
	for some := range slices.Chunk(there, atOnce) {
		src.Read(func(t *tree.Tree) {
			for _, n := range some {
				if s, code := t.Exists(zk.Join(path, n.Name), super); code == zk.OK { // else it has gone meanwhile
					all = append(all, lockstate.Node{Name: n.Name, Session: s.EphemeralOwner, MadeMs: s.Ctime})
				}
			}
		})
	}
	if stranger != "" && len(all) > 0 {
		all = append(all, lockstate.Node{Name: stranger})
	}
	return all
}

// Each calls do for all that is known, and says whether that is all there is.
func (l *Locks) Each(do func(path string, h *Held)) (loaded, full bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for path, h := range l.known {
		do(path, &h)
	}
	return l.loaded, l.full
}

// At is what is known of one.
func (l *Locks) At(path string) Held {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.known[path]
}
