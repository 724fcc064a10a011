package chunkstore

import (
	"container/list"

	"github.com/tidwall/btree"

	"gopherwood/internal/ark/chain"
	"gopherwood/internal/ark/topology"
)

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

	blocks map[place]*block // those of the entries, and those that readers and writes still use
	used   usedBlocks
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
		blocks: make(map[place]*block), highest: make(map[topology.TargetID]chain.ChunkID),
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
func (d *Disk) holdLocked(k key, mayExist bool) (e *entry, isNew bool) {
	r := &d.rows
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

// hold returns a row's entry, which the caller releases. It may wait for the disk, so neither d.order nor d.mu is held.
// After an error of the database the row seems to be empty.
func (d *Disk) hold(k key) *entry {
	e := d.lock(k)
	d.mu.Unlock()
	return e
}

// lock is hold, but returns with d.mu held; see unlock.
func (d *Disk) lock(k key) *entry {
	d.mu.Lock()
	e, isNew := d.holdLocked(k, true)
	if loaded := e.loaded; loaded != nil {
		if d.mu.Unlock(); isNew {
			d.read(e)
		}
		<-loaded
		d.mu.Lock()
	}
	return e
}

func (d *Disk) unlock(e *entry) {
	d.releaseLocked(e)
	d.mu.Unlock()
}

func (d *Disk) release(e *entry) {
	d.mu.Lock()
	d.unlock(e)
}

// Load calls f while a chunk's row is in memory, so that the methods for that chunk do not wait for the disk. That is at
// once if it can be, and otherwise on another goroutine. The calls for one chunk keep their order, until Close begins.
func (d *Disk) Load(t topology.TargetID, id chain.ChunkID, f func()) {
	d.mu.Lock()
	if d.isClosed() { // no task may start any more
		d.mu.Unlock()
		defer d.Hold(t, id)()
		f()
		return
	}
	e, isNew := d.holdLocked(key{t, id}, true)
	loaded := e.loaded
	if loaded == nil && e.waiting == nil {
		d.mu.Unlock()
		f()
		d.release(e)
		return
	}
	defer d.mu.Unlock()
	if e.waiting = append(e.waiting, f); len(e.waiting) > 1 {
		e.holds-- // the first holds it for all
		return
	}
	d.tasks.Add(1)
	d.pool.Do(func() {
		defer d.tasks.Done()
		if isNew {
			d.read(e)
		}
		<-loaded
		d.runWaiting(e)
	})
}

func (d *Disk) runWaiting(e *entry) {
	d.mu.Lock()
	defer d.unlock(e)
	for i := 0; i < len(e.waiting); i++ {
		f := e.waiting[i]
		d.mu.Unlock()
		f()
		d.mu.Lock()
	}
	e.waiting = nil
}

// Hold keeps the rows of some chunks in memory, until release. It may wait for the disk.
func (d *Disk) Hold(t topology.TargetID, ids ...chain.ChunkID) (release func()) {
	held := make([]*entry, len(ids))
	for i, id := range ids {
		held[i] = d.hold(key{t, id})
	}
	return func() {
		for _, e := range held {
			d.release(e)
		}
	}
}

// read loads a new entry from the database.
func (d *Disk) read(e *entry) {
	var saved savedRow
	if value, found := d.db.Get(e.key.in(rowsTable)); found {
		saved = d.decodeRow(e.key, value)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if saved.Chunk != "" {
		d.adopt(saved.Committed, saved.Small, saved.Patches, nil)
		d.adopt(saved.Pending, saved.SmallPending, saved.PatchesPending, saved.Committed)
		for _, i := range []*item{saved.Committed, saved.Pending} {
			if d.use(i, 2); i != nil && i.image != nil { // by both tables
				i.image.block.durable++
			}
		}
		e.live, e.durable, e.verified, e.indexes = saved.row, saved.row, saved.Verified, saved.indexes()
	}
	if e.indexes&activeIndex != 0 {
		d.rows.activate(e)
	}
	close(e.loaded)
	e.loaded = nil
}

// adopt gives a decoded item its image, which is not in use yet. i may be nil. d.mu is held.
func (d *Disk) adopt(i *item, small []byte, saved []savedPatch, committed *item) {
	if i.restore(saved, committed); i == nil || i.image == nil {
		return
	}
	b := d.blockAt(i.Place)
	if len(b.images) > 0 && b.version != i.Record.Version { // versions share a block only once its small data are flushed
		for flushed := range d.small.data {
			if flushed.image.block == b {
				d.small.forget(flushed)
			}
		}
		small = nil
	}
	b.version = i.Record.Version
	b.add(i.image)
	d.merger.hold(i.image)
	d.small.take(i, small)
}

// blockAt returns a block that is about to get an image. d.mu is held.
func (d *Disk) blockAt(p place) *block {
	b := d.rows.blocks[p]
	if b == nil {
		b = &block{place: p}
		d.rows.blocks[p] = b
	}
	return b
}

// releaseLocked undoes holdLocked, and evicts what is too much.
func (d *Disk) releaseLocked(e *entry) {
	r := &d.rows
	if e.holds--; e.holds > 0 || e.active {
		return
	}
	e.unused = r.unused.PushBack(e)
	for tries := 0; r.unused.Len() > d.cfg.CachedRows && tries < evictTries; tries++ {
		if oldest := r.unused.Front(); d.evict(oldest.Value.(*entry)) {
			r.unused.Remove(oldest)
		} else {
			r.unused.MoveToBack(oldest)
		}
	}
}

// evict forgets an unused entry, unless something else uses its block: reading the row again would make a second one.
func (d *Disk) evict(e *entry) bool {
	if i := e.live.Committed; i != nil && i.image != nil {
		if len(i.image.block.images) > 1 || i.image.uses > 2 || i.image.small {
			return false
		}
		delete(d.rows.blocks, i.Place)
	}
	delete(d.rows.all, e.key)
	return true
}
