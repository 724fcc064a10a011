package chunkstore

import (
	"cmp"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/ark/chain"
	"gopherwood/internal/ark/database"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/workerpool"
	"gopherwood/internal/vfs"
	"gopherwood/replica"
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
	fs        vfs.FS
	id        Identity
	idFormat  int // of disk.json; 0 if there is none
	r         *replica.Replica
	db        *database.DB
	blocks    *blocks
	pages     pageSumCache
	sums      *sumFiles
	callbacks callbackQueue
	pool      *workerpool.Pool // for writes and for reads of rows, which also count in tasks
	tasks     sync.WaitGroup
	closed    chan struct{} // closed when writes are to give up
	saveDue   chan struct{} // wakes keepSaving
	opening   []*entry      // held until the disk is open

	canPatch atomic.Bool // disk.json has FormatPOSIX
	failed   atomic.Pointer[error]
	broken   chan struct{} // closed when failed is set

	saving   ioLock // held during a save, before applying
	applying ioLock // held during a batch of the log

	order      sync.Mutex // keeps changes in the same order in live and in the log; guards what follows
	batch      []*change  // applied to live and not proposed yet
	scratch    []byte     // their encoding
	backlog    []proposal // bounded by the writes that the server admits, and by awaitBacklog
	flushTimer *time.Timer

	mu         sync.Mutex // guards what follows, and blocks and images
	live       table      // with all changes, durable or not
	durable    table      // as after a power loss
	rows       rows
	mark       []byte      // of the durable table; see replica.Durable
	running    bool        // the log has been replayed
	proposed   [][]*change // applied to live and not yet to durable, by proposal
	unapplied  int         // the changes in it
	writing    map[key]*write
	small      small // data that are not in their blocks yet
	merger     merger
	torn       map[topology.TargetID]bool // see topology.Freshness
	unreadable error                      // why the log could not be replayed
}

// Generation returns how often the disk has been opened.
func (d *Disk) Generation() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.live.Lives
}

// Failed is closed when the disk can't be used any more; Err says why.
func (d *Disk) Failed() <-chan struct{} { return d.broken }

// Err returns why the disk has failed, or nil.
func (d *Disk) Err() error {
	if err := d.failed.Load(); err != nil {
		return *err
	}
	return d.db.Err()
}

func (d *Disk) fail(err error) {
	if d.failed.CompareAndSwap(nil, new(cmp.Or(err, replica.ErrClosed))) {
		close(d.broken)
	}
}

func (d *Disk) isClosed() bool {
	select {
	case <-d.closed:
		return true
	default:
		return false
	}
}

// Lookup returns a chunk's state; see chain.Host.
func (d *Disk) Lookup(t topology.TargetID, id chain.ChunkID) chain.Stored {
	e := d.lock(key{t, id})
	defer d.unlock(e)
	s := e.live.stored()
	if e.verified.Life == d.live.Lives {
		s.VerifiedIn = e.verified.Chain
	}
	return s
}

// Describe describes one chunk; its lengths are 0 if there is none.
func (d *Disk) Describe(t topology.TargetID, id chain.ChunkID) chain.Listed {
	e := d.lock(key{t, id})
	defer d.unlock(e)
	return e.live.listed()
}

// NoteVerified sets what Lookup returns as VerifiedIn, until the disk is closed; see chain.Host.
func (d *Disk) NoteVerified(t topology.TargetID, id chain.ChunkID, version uint64) {
	e := d.lock(key{t, id})
	defer d.unlock(e)
	e.verified = verified{d.live.Lives, version}
	d.rows.noteChange(e)
	d.wakeSaver()
}

// Commit commits a chunk's pending version; see chain.Host. It does not wait for a sync: Persist has made the version
// durable.
func (d *Disk) Commit(t topology.TargetID, id chain.ChunkID, v chain.Version) {
	e := d.hold(key{t, id})
	defer d.release(e)
	d.order.Lock()
	defer d.order.Unlock()
	d.log(e.change(commit, v), nil)
}

// Drop discards a chunk's pending version.
func (d *Disk) Drop(t topology.TargetID, id chain.ChunkID) { d.forget(drop, key{t, id}) }

// Remove discards all versions of a chunk.
func (d *Disk) Remove(t topology.TargetID, id chain.ChunkID) { d.forget(remove, key{t, id}) }

func (d *Disk) forget(k kind, at key) {
	e := d.hold(at)
	defer d.release(e)
	d.order.Lock()
	defer d.order.Unlock()
	d.mu.Lock()
	delete(d.writing, at)
	r := e.live
	d.mu.Unlock()
	if r.Pending != nil || k == remove && r.Committed != nil {
		d.log(e.change(k, chain.Version{}), nil)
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
	d.order.Lock()
	defer d.order.Unlock()
	c := &change{Kind: settle, Target: t, Since: since}
	var before []*write
	if done != nil {
		before = d.writesInFlight(t)
	}
	if len(before) == 0 {
		d.log(c, done)
		return
	}
	d.tasks.Go(func() {
		for _, w := range before {
			<-w.finished
		}
		d.order.Lock()
		defer d.order.Unlock()
		d.log(c, done)
	})
}
