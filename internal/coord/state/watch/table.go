package watch

import (
	"cmp"
	"errors"
	"hash/maphash"
	"strings"

	"gopherwood/zk"
)

// Handle names a watcher. Handles should be small numbers, used again when Forget has removed all: the table has a slot for each.
type Handle uint32

// Kind is a set of ways in which a watcher watches a path.
type Kind uint8

// The kinds (WatcherMode, with ZooKeeper's two tables told apart for the standard one).
const (
	Data       Kind = 1 << iota // getData, exists
	Child                       // getChildren
	Persistent                  // addWatch, PERSISTENT
	Recursive                   // addWatch, PERSISTENT_RECURSIVE

	oneShot = Data | Child
	all     = Data | Child | Persistent | Recursive
)

// The ways in which Add refuses.
var (
	ErrTooManyOfWatcher = errors.New("watch: too many watches for one client")
	ErrTooMany          = errors.New("watch: too many watches on this server")
)

// Options are the bounds of a table. The zero value takes the defaults.
type Options struct {
	PerWatcher int // paths that one watcher may watch; 0: DefaultPerWatcher
	Total      int // records of all watchers; 0: DefaultTotal
}

// none ends a list: index 0 of every slice below is not used.
const none = 0

// record is what one watcher has on one path. kinds is never empty in a live record.
type record struct {
	watcher Handle
	path    uint32

	nextOnPath, prevOnPath       uint32
	nextOfWatcher, prevOfWatcher uint32

	kinds Kind
}

// pathEntry is a watched path and the list of its records; first is the oldest. A free entry has no name and links by first.
type pathEntry struct {
	name        string
	first, last uint32
	hash, next  uint32 // see index.go
}

// owner is one watcher's side. mark is the last Trigger that reached it, so that none reaches it twice.
type owner struct {
	first uint32
	count uint32
	mark  uint64

	nameBytes int64 // of its paths
}

// Table holds the watches of one server. Its owner guards it against concurrent use, Counts and Walk included.
//
// Invariants: every live record is in its path's list and in its watcher's, and in keys unless it is the first of its
// path; a path has an entry while it has records.
type Table struct {
	opts    Options
	counter func(path string, by int64) // see CountWith

	seed    maphash.Seed
	buckets []uint32 // of entries, by the hash of their names
	entries []pathEntry
	records []record
	keys    map[uint64]uint32 // path<<32 | watcher
	owners  []owner

	freeEntry, freeRecord uint32

	paths     int // live entries
	live      int // records
	watchers  int // owners with count > 0
	recursive int // records with Recursive
	inData    int // records that ZooKeeper has in its data table
	inChild   int // and in its child table
	triggers  uint64
	fetched   uint32 // what prefetch has read, so that the compiler keeps those reads
	nameBytes int64  // of all entries
}

// New is an empty table.
func New(o Options) *Table {
	o.PerWatcher = cmp.Or(o.PerWatcher, DefaultPerWatcher)
	o.Total = cmp.Or(o.Total, DefaultTotal)
	t := &Table{opts: o, seed: maphash.MakeSeed()}
	t.clear()
	return t
}

func (t *Table) clear() {
	t.buckets = make([]uint32, 1)
	t.keys = make(map[uint64]uint32)
	t.entries = make([]pathEntry, 1)
	t.records = make([]record, 1)
	t.freeEntry, t.freeRecord = none, none
}

// ownerOf is the side of a watcher, which is empty if that has never watched.
func (t *Table) ownerOf(w Handle) owner {
	if int(w) >= len(t.owners) {
		return owner{}
	}
	return t.owners[w]
}

func key(path uint32, w Handle) uint64 { return uint64(path)<<32 | uint64(w) }

// Add makes w watch paths in the given ways, besides those that it has already. A path is copied if it has to be kept.
// It stops at ErrTooManyOfWatcher or ErrTooMany. It is fastest for a Batch of paths, whose cache misses overlap.
func (t *Table) Add(w Handle, k Kind, paths ...string) error {
	hashes := make([]uint32, 0, Batch)
	for _, path := range paths {
		hashes = append(hashes, t.hash(path))
	}
	t.prefetch(hashes)
	for i, path := range paths {
		if err := t.add(w, path, hashes[i], k); err != nil {
			return err
		}
	}
	return nil
}

func (t *Table) add(w Handle, path string, hash uint32, k Kind) error {
	if k &= all; k == 0 {
		return nil
	}
	p := t.entryWith(path, hash)
	if i := t.recordOf(p, w); i != none {
		t.setKinds(&t.records[i], t.records[i].kinds|k)
		return nil
	}
	for int(w) >= len(t.owners) {
		t.owners = append(t.owners, owner{})
	}
	if int(t.owners[w].count) >= t.opts.PerWatcher {
		return ErrTooManyOfWatcher
	}
	if t.live >= t.opts.Total {
		return ErrTooMany
	}
	if p == none {
		p = t.newEntry(strings.Clone(path), hash)
	}
	t.link(w, p, k)
	return nil
}

// Has says whether w has a watch that t selects on path: checkWatches (DataTree.containsWatcher).
func (t *Table) Has(w Handle, path string, sel zk.WatcherType) bool {
	i := t.find(w, path)
	return i != none && t.records[i].kinds&selected[sel] != 0
}

// Remove takes back w's watches on path that t selects and says whether there were any: removeWatches (DataTree.removeWatch).
func (t *Table) Remove(w Handle, path string, sel zk.WatcherType) bool {
	i := t.find(w, path)
	if i == none || t.records[i].kinds&selected[sel] == 0 {
		return false
	}
	t.keep(i, t.records[i].kinds&^selected[sel])
	return true
}

// selected is the kinds that a WatcherType means; nothing for an unknown one.
var selected = map[zk.WatcherType]Kind{
	zk.WatcherChildren:            Child,
	zk.WatcherData:                Data,
	zk.WatcherPersistent:          Persistent,
	zk.WatcherPersistentRecursive: Recursive,
	zk.WatcherAny:                 all,
}

// Forget removes up to n of w's paths and says whether it has more: an owner of the table who has others waiting for it lets them in between.
func (t *Table) Forget(w Handle, n int) (more bool) {
	if int(w) >= len(t.owners) {
		return false
	}
	for ; n > 0 && t.owners[w].first != none; n-- {
		t.keep(t.owners[w].first, 0)
	}
	return t.owners[w].first != none
}

// Of is how many paths w watches.
func (t *Table) Of(w Handle) int { return int(t.ownerOf(w).count) }

// CountWith calls count with +1 for each pair of watcher and path, now and whenever one is added, and with -1 when one is
// removed. nil ends that.
func (t *Table) CountWith(count func(path string, by int64)) {
	t.counter = count
	for i := 0; i < len(t.records) && count != nil; i++ {
		if r := &t.records[i]; r.kinds != 0 {
			count(t.entries[r.path].name, +1)
		}
	}
}

// Counts sums a table up.
type Counts struct {
	Watches  int // as ZooKeeper's watch_count: a persistent watch counts in its data and in its child table
	Paths    int // watched paths
	Watchers int // with at least one watch
	Records  int // pairs of watcher and path
}

// Counts costs nothing.
func (t *Table) Counts() Counts {
	return Counts{Watches: t.inData + t.inChild, Paths: t.paths, Watchers: t.watchers, Records: t.live}
}

// WalkOf yields the paths that w watches, the newest first, until yield returns false.
func (t *Table) WalkOf(w Handle, yield func(path string) bool) {
	for i := t.ownerOf(w).first; i != none; i = t.records[i].nextOfWatcher {
		if !yield(t.entries[t.records[i].path].name) {
			return
		}
	}
}

// Walk yields every record, watcher by watcher and within one the newest first, until yield returns false.
func (t *Table) Walk(yield func(w Handle, path string, k Kind) bool) {
	for w := range t.owners {
		for i := t.owners[w].first; i != none; i = t.records[i].nextOfWatcher {
			r := &t.records[i]
			if !yield(r.watcher, t.entries[r.path].name, r.kinds) {
				return
			}
		}
	}
}
