package chunkstore

import (
	"log/slog"
	"sync"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/workerpool"
	"gopherwood/internal/platform/vfs"
)

// Config describes a disk.
type Config struct {
	Dir   string
	FS    vfs.FS          // nil: the OS's
	Cache *database.Cache // nil: a small one
	// Handles bounds the handles that files of blocks open beyond their first, with two descriptors each. nil: no
	// bound.
	Handles  *semaphore.Weighted
	Logger   *slog.Logger
	Progress *slog.Logger // for the progress of a conversion; default: Logger
	// Lost is called for a chunk that is found to be corrupt, possibly more than once. It must not block.
	Lost func(topology.TargetID, chain.ChunkID)
	// CachedRows is how many unused rows stay in memory, and the most that change between two saves. Default: cachedRows. For tests.
	CachedRows int
	// CheckpointBytes is how much the table's log grows between two checkpoints. Default: tableLogBytes. For tests.
	CheckpointBytes int64
}

// Disk is an open disk. It is safe for concurrent use.
//
// Its methods for one chunk wait for the disk unless that chunk's row is in memory; see [Disk.Load]. After an error of the
// database, chunks seem to be absent: check [Disk.Err] before telling anybody so.
type Disk struct {
	cfg       Config
	life      *lifetime
	identity  identityStore
	log       *tableLog
	table     *chunkTable
	images    *imageSet
	blocks    *blocks
	sums      *sumFiles
	callbacks *callbackQueue
	pool      *workerpool.Pool // for writes and for reads of rows, which also count in tasks
	tasks     sync.WaitGroup

	mu      *sync.Mutex // shared with table and images; guards them, and what follows. It is taken after log.order
	writing map[key]*write
	torn    map[topology.TargetID]bool // see topology.Freshness
}

// Generation returns how often the disk has been opened.
func (d *Disk) Generation() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.table.live.Lives
}

// Err returns why the disk has failed, or nil.
func (d *Disk) Err() error { return d.table.err() }

// Lookup returns a chunk's state; see chain.Host.
func (d *Disk) Lookup(t topology.TargetID, id chain.ChunkID) chain.Stored {
	e := d.table.lock(key{t, id})
	defer d.table.unlock(e)
	s := e.live.stored()
	if e.verified.Life == d.table.live.Lives {
		s.VerifiedIn = e.verified.Chain
	}
	return s
}

// Describe describes one chunk; its lengths are 0 if there is none.
func (d *Disk) Describe(t topology.TargetID, id chain.ChunkID) chain.Listed {
	e := d.table.lock(key{t, id})
	defer d.table.unlock(e)
	return e.live.listed()
}

// NoteVerified sets what Lookup returns as VerifiedIn, until the disk is closed; see chain.Host.
func (d *Disk) NoteVerified(t topology.TargetID, id chain.ChunkID, version uint64) {
	e := d.table.lock(key{t, id})
	defer d.table.unlock(e)
	e.verified = verified{d.table.live.Lives, version}
	d.table.rows.noteChange(e)
	d.table.wakeSaver()
}

// Commit commits a chunk's pending version; see chain.Host. It does not wait for a sync: Persist has made the version
// durable.
func (d *Disk) Commit(t topology.TargetID, id chain.ChunkID, v chain.Version) {
	e := d.table.hold(key{t, id})
	defer d.table.release(e)
	d.log.lockAndAdd(e.change(commit, v), nil)
}

// Drop discards a chunk's pending version.
func (d *Disk) Drop(t topology.TargetID, id chain.ChunkID) { d.forget(drop, key{t, id}) }

// Remove discards all versions of a chunk.
func (d *Disk) Remove(t topology.TargetID, id chain.ChunkID) { d.forget(remove, key{t, id}) }

func (d *Disk) forget(k kind, at key) {
	e := d.table.hold(at)
	defer d.table.release(e)
	d.log.order.Lock()
	defer d.log.order.Unlock()
	d.mu.Lock()
	delete(d.writing, at)
	r := e.live
	d.mu.Unlock()
	if r.Pending != nil || k == remove && r.Committed != nil {
		d.log.add(e.change(k, chain.Version{}), nil)
	}
}

// writesInFlight returns a target's unfinished writes.
func (d *Disk) writesInFlight(t topology.TargetID) (all []*write) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for k, w := range d.writing {
		if k.target == t {
			all = append(all, w)
		}
	}
	return all
}

// Barrier makes since durable; see chain.Host. If done is not nil, it is called once all the target's earlier changes
// are durable too.
func (d *Disk) Barrier(t topology.TargetID, since int64, done func()) {
	d.log.order.Lock()
	defer d.log.order.Unlock()
	c := &change{Kind: settle, Target: t, Since: since}
	var before []*write
	if done != nil {
		before = d.writesInFlight(t)
	}
	if len(before) == 0 {
		d.log.add(c, done)
		return
	}
	d.tasks.Go(func() {
		for _, w := range before {
			<-w.finished
		}
		d.log.lockAndAdd(c, done)
	})
}

// Load calls f while a chunk's row is in memory, so that the methods for that chunk do not wait for the disk. That is at
// once if it can be, and otherwise on another goroutine. The calls for one chunk keep their order, until Close begins.
func (d *Disk) Load(t topology.TargetID, id chain.ChunkID, f func()) {
	d.mu.Lock()
	if d.life.isClosed() { // no task may start any more
		d.mu.Unlock()
		defer d.Hold(t, id)()
		f()
		return
	}
	e, isNew := d.table.holdLocked(key{t, id}, true)
	loaded := e.loaded
	if loaded == nil && e.waiting == nil {
		d.mu.Unlock()
		f()
		d.table.release(e)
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
			d.table.read(e)
		}
		<-loaded
		d.table.runWaiting(e)
	})
}

// Hold keeps the rows of some chunks in memory, until release. It may wait for the disk.
func (d *Disk) Hold(t topology.TargetID, ids ...chain.ChunkID) (release func()) {
	held := make([]*entry, len(ids))
	for i, id := range ids {
		held[i] = d.table.hold(key{t, id})
	}
	return func() {
		for _, e := range held {
			d.table.release(e)
		}
	}
}
