package chunkstore

import (
	"cmp"
	"container/list"
	"context"
	"sync"

	"github.com/tidwall/btree"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/concurrent"
)

// chunkTable is the table of a disk's chunks: its rows in memory, and the database that has the others.
type chunkTable struct {
	cfg     Config
	life    *lifetime
	images  *imageSet
	db      *database.DB
	saveDue chan struct{} // wakes keepSaving
	opening []*entry      // held until the disk is open

	saving   concurrent.Semaphore // held during a save, before applying
	applying concurrent.Semaphore // held during a batch of the log

	mu         *sync.Mutex // Disk.mu; guards what follows
	live       table       // with all changes, durable or not
	durable    table       // as after a power loss
	rows       rows
	mark       []byte      // of the durable table; see replica.Durable
	running    bool        // the log has been replayed
	proposed   [][]*change // applied to live and not yet to durable, by proposal
	unapplied  int         // the changes in it
	unreadable error       // why the log could not be replayed
}

func newChunkTable(cfg Config, images *imageSet) *chunkTable {
	return &chunkTable{
		cfg: cfg, life: images.life, images: images, mu: images.mu, rows: newRows(),
		saveDue: make(chan struct{}, 1), saving: make(concurrent.Semaphore, 1), applying: make(concurrent.Semaphore, 1),
	}
}

// err returns why the disk has failed, or nil.
func (t *chunkTable) err() error { return cmp.Or(context.Cause(t.life.broken), t.db.Err()) }

// entry is a row that is in memory. It is active while the database lacks some of it, or while it is more than one
// committed version in a block of its own. Otherwise it may be evicted, unless it is held. Guarded by Disk.mu.
type entry struct {
	key     key
	live    row // with all changes, durable or not
	durable row // as after a power loss
	// verified is no part of the log. It is saved with the row only so that it takes no memory.
	verified verified

	holds   int     // by callers and writes
	staged  int     // changes that only the live row has
	active  bool    // it is in rows.active
	changed bool    // since it was saved
	indexes indexes // that list it in the database

	loaded  chan struct{} // closed when it has been read from the database; nil if it need not be
	waiting []func()      // see Disk.Load
	unused  *list.Element // in rows.unused
}

// verified is chain.Stored.VerifiedIn, which a restart voids.
type verified struct {
	Life  uint64 `cbor:"1,keyasint"` // see Disk.Generation
	Chain uint64 `cbor:"2,keyasint"`
}

// rows are the entries of a disk. Guarded by Disk.mu.
type rows struct {
	all     map[key]*entry
	active  *btree.BTreeG[*entry]
	unused  list.List // of the entries that are neither active nor held, the least recently used first
	changed int       // entries

	used usedBlocks
	// highest is, for each target, the highest chunk name that the database has ever had. A new file's chunks are above
	// it, so writing them reads nothing.
	highest map[topology.TargetID]chain.ChunkID
}

func newRows() rows {
	less := func(a, b *entry) bool {
		return a.key.compare(b.key) < 0
	}
	return rows{
		all: make(map[key]*entry), active: btree.NewBTreeGOptions(less, btree.Options{NoLocks: true}),
		highest: make(map[topology.TargetID]chain.ChunkID),
	}
}

// activate keeps an entry in memory until it is saved.
func (r *rows) activate(e *entry) {
	if !e.active {
		e.active = true
		r.active.Set(e)
	}
}

// noteChange records that an entry has to be saved.
func (r *rows) noteChange(e *entry) {
	if r.activate(e); !e.changed {
		e.changed = true
		r.changed++
	}
}

// holdLocked returns a row's entry, which the caller releases. If it is new and has a channel, the caller loads it.
func (t *chunkTable) holdLocked(k key, mayExist bool) (e *entry, isNew bool) {
	r := &t.rows
	if e = r.all[k]; e == nil {
		e, isNew = &entry{key: k, live: row{Target: k.target, Chunk: k.chunk}, durable: row{Target: k.target, Chunk: k.chunk}}, true
		if r.all[k] = e; mayExist && k.chunk <= r.highest[k.target] {
			e.loaded = make(chan struct{})
		}
	}
	if e.holds++; e.unused != nil {
		r.unused.Remove(e.unused)
		e.unused = nil
	}
	return e, isNew
}

// hold returns a row's entry, which the caller releases. It may wait for the disk, so neither tableLog.order nor t.mu
// may be held. After an error of the database the row seems to be empty.
func (t *chunkTable) hold(k key) *entry {
	e := t.lock(k)
	t.mu.Unlock()
	return e
}

// lock is hold, but returns with t.mu held; see unlock.
func (t *chunkTable) lock(k key) *entry {
	t.mu.Lock()
	e, isNew := t.holdLocked(k, true)
	if loaded := e.loaded; loaded != nil {
		if t.mu.Unlock(); isNew {
			t.read(e)
		}
		<-loaded
		t.mu.Lock()
	}
	return e
}

func (t *chunkTable) unlock(e *entry) {
	t.releaseLocked(e)
	t.mu.Unlock()
}

func (t *chunkTable) release(e *entry) {
	t.mu.Lock()
	t.unlock(e)
}

func (t *chunkTable) runWaiting(e *entry) {
	t.mu.Lock()
	defer t.unlock(e)
	for i := 0; i < len(e.waiting); i++ {
		f := e.waiting[i]
		t.mu.Unlock()
		f()
		t.mu.Lock()
	}
	e.waiting = nil
}

// read loads a new entry from the database.
func (t *chunkTable) read(e *entry) {
	var saved savedRow
	if value, found := t.db.Get(e.key.in(rowsTable)); found {
		saved = t.decodeRow(e.key, value)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if saved.Chunk != "" {
		t.images.adopt(saved.Committed, saved.Small, saved.Patches, nil)
		t.images.adopt(saved.Pending, saved.SmallPending, saved.PatchesPending, saved.Committed)
		for _, i := range []*item{saved.Committed, saved.Pending} {
			if t.images.use(i, 2); i != nil && i.image != nil { // by both tables
				i.image.block.durable++
			}
		}
		e.live, e.durable, e.verified, e.indexes = saved.row, saved.row, saved.Verified, saved.indexes()
	}
	if e.indexes&activeIndex != 0 {
		t.rows.activate(e)
	}
	close(e.loaded)
	e.loaded = nil
}

// releaseLocked undoes holdLocked, and evicts what is too much.
func (t *chunkTable) releaseLocked(e *entry) {
	r := &t.rows
	if e.holds--; e.holds > 0 || e.active {
		return
	}
	e.unused = r.unused.PushBack(e)
	for tries := 0; r.unused.Len() > t.cfg.CachedRows && tries < evictTries; tries++ {
		if oldest := r.unused.Front(); t.evict(oldest.Value.(*entry)) {
			r.unused.Remove(oldest)
		} else {
			r.unused.MoveToBack(oldest)
		}
	}
}

// evict forgets an unused entry, unless something else uses its block: reading the row again would make a second one.
func (t *chunkTable) evict(e *entry) bool {
	if i := e.live.Committed; i != nil && i.image != nil {
		if len(i.image.block.images) > 1 || i.image.uses > 2 || i.image.small {
			return false
		}
		delete(t.images.inUse, i.Place)
		t.images.pages.forget(i.image.block, 0)
	}
	delete(t.rows.all, e.key)
	return true
}

// activeRows returns the live rows of the active entries, which include all that have a pending version.
func (t *chunkTable) activeRows() (all []row) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rows.active.Scan(func(e *entry) bool {
		all = append(all, e.live)
		return true
	})
	return all
}
