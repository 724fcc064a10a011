package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/vfs"
)

// disk is one of a server's disks. Everything that may block on it has its own goroutine or budget, so that its failure
// does not affect the others.
type disk struct {
	*chunkstore.Disk // nil: it could not be opened
	s                *Server
	dir              string
	fs               *vfs.Watched
	log              *slog.Logger

	// Constant once the server has joined.
	slot       topology.Slot
	number     uint64
	generation uint64

	reads    *semaphore.Weighted // bytes being read for clients
	copies   *semaphore.Weighted // chunks being copied by resyncs
	urgent   *semaphore.Weighted // chunks being forwarded whole for a client's write, which must not wait for copies
	checks   *semaphore.Weighted // inventories that read the data
	digests  *semaphore.Weighted // a resync has dozens of chains, whose scans together would keep all CPUs from requests
	corrupt  chan struct{}       // wakes keepRepairing
	discards chan struct{}       // wakes the reconciler

	failed    atomic.Pointer[error] // permanently
	hung      atomic.Bool           // temporarily
	absent    atomic.Bool           // its directory held no disk at the start
	probing   atomic.Bool           // see probe
	free      atomic.Uint64
	releasing atomic.Uint64                       // measured before free, so that no space is missing from their sum
	capacity  atomic.Uint64                       // 0: unknown
	identity  atomic.Pointer[chunkstore.Identity] // a copy for other goroutines than the reconciler, which changes it
	warning   atomic.Pointer[string]              // until it has been refilled
	counters  counters
	wave      waveSize
	yield     yield
	backups   backupDisk
}

var errHung = errors.New("it does not complete reads or writes")

func newDisk(s *Server, dir string) *disk {
	readBudget := s.cfg.budget(readBytes, readShare)
	d := &disk{
		digests: semaphore.NewWeighted(1),
		s:       s, dir: dir, fs: vfs.Watch(s.cfg.FS(dir)), log: s.cfg.Logger.With("dir", dir), corrupt: make(chan struct{}, 1), discards: make(chan struct{}, 1),
		reads:  semaphore.NewWeighted(max(readBudget/int64(len(s.cfg.Dirs)), chunkstore.MaxChunkBytes)),
		copies: semaphore.NewWeighted(copiesAtOnce), urgent: semaphore.NewWeighted(copiesAtOnce), checks: semaphore.NewWeighted(checksAtOnce),
	}
	d.backups.d, d.backups.pieces = d, make(chan backupPiece, 1)
	return d
}

// open opens the disk, or marks it as failed.
func (d *disk) open(ctx context.Context) {
	var opened *chunkstore.Disk
	err := d.guard(ctx, func() (err error) {
		if err := d.awaitMount(ctx); err != nil {
			return err
		}
		if err := loadAccess(d); err != nil {
			d.log.Warn("ignoring the disk's copy of the access settings", "file", chunkstore.AccessFile, "err", err)
		}
		opened, err = chunkstore.Open(ctx, chunkstore.Config{
			Dir: d.dir, FS: d.fs, Cache: d.s.cfg.Cache, Logger: quiet(d.log), Progress: d.log, Lost: d.onCorrupt,
			CachedRows: d.s.cfg.CachedRows, CheckpointBytes: d.s.cfg.CheckpointBytes, Handles: d.s.cfg.Handles,
		})
		if err == nil {
			d.noteFree(opened.Free())
			d.noteCapacity()
			d.identity.Store(new(opened.Identity()))
		}
		return err
	}, func() { _ = opened.Close() }) // nobody has used it
	if err != nil {
		d.failed.Store(&err)
		return
	}
	d.Disk, d.number, d.generation = opened, opened.Identity().Disk, opened.Generation()
	if d.Identity().FileSystem == 0 && d.Summary().Stored.Chunks > 0 {
		err := errors.New("it has chunks but no disk.json, so they may be another cluster's: rebuild that file (docs/ark/failures.md), or empty the directory if gopherwood ark fsck lists no files")
		d.failed.Store(&err)
	}
}

// guard runs do. It gives up waiting if ctx ends, or if the disk hangs while another one works: a stall of all disks
// must not fail them. undo is called if do succeeds after that.
func (d *disk) guard(ctx context.Context, do func() error, undo func()) error {
	result, abandoned := make(chan error), make(chan struct{})
	go func() {
		err := do()
		select {
		case result <- err:
		case <-abandoned:
			if err == nil {
				undo()
			}
		}
	}()
	defer close(abandoned)
	warn := sync.OnceFunc(func() { d.log.Warn("waiting for an unresponsive disk, as this server has no other that works") })
	for alone := time.Duration(0); ; { // for how long this has been the only stalled disk
		select {
		case err := <-result:
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(tick):
		}
		stalled := d.fs.Stalled()
		if alone += tick; stalled < hungAfter || !slices.ContainsFunc(d.s.disks, (*disk).responds) {
			alone = 0
		}
		switch {
		case stalled < hungAtStart:
		case alone >= max(hungAtStart, d.hangLimit())-hungAfter:
			return errHung
		case alone == 0:
			warn()
		}
	}
}

// responds reports whether the disk is open and not stalled. As an idle disk shows no stall, it starts a sync, whose
// outcome later calls see.
func (d *disk) responds() bool {
	if d.identity.Load() == nil || d.Err() != nil {
		return false
	}
	d.probe(func() error { return d.fs.SyncDir(d.dir) })
	return d.fs.Stalled() < hungAfter
}

// probe runs sync in the background, unless the last probe is still running.
func (d *disk) probe(sync func() error) {
	if d.probing.CompareAndSwap(false, true) {
		go func() {
			defer d.probing.Store(false)
			_ = sync() // only its duration matters
		}()
	}
}

// syncTime returns the disk's recent sync latency. Only completed syncs count, so a sudden hang does not raise it.
func (d *disk) syncTime() time.Duration { return min(d.fs.SyncTime(), maxSyncTime) }

// hangLimit returns for how long the disk may make no progress.
func (d *disk) hangLimit() time.Duration { return max(hungAfter, hungSyncs*d.syncTime()) }

// Err returns why the disk has failed permanently, or nil.
func (d *disk) Err() error { return valueOf(&d.failed) }

// unavailable returns why the disk can't be used now, or nil.
func (d *disk) unavailable() error {
	if err := d.Err(); err != nil || !d.hung.Load() {
		return err
	}
	return errHung
}

func (d *disk) fail(err error) {
	if d.failed.CompareAndSwap(nil, &err) {
		d.logFailure()
	}
}

func (d *disk) logFailure() {
	if errors.Is(d.Err(), database.ErrCorrupt) { // see Server.Corrupt
		return
	}
	d.log.Error("a disk has failed and is out of service: repair or replace it, then restart this server", "err", d.Err())
}

// watch detects that the disk has failed, hangs or has recovered. The targets of an unavailable disk are left out of
// heartbeats, so their chains continue without them.
func (d *disk) watch() {
	if d.Err() != nil {
		return
	}
	if err := d.Disk.Err(); err != nil {
		d.fail(err)
		return
	}
	d.remeasure()
	stalled, limit := d.fs.Stalled(), d.hangLimit()
	switch hung := stalled >= limit; {
	case hung == d.hung.Swap(hung):
	case hung:
		d.log.Warn("a disk is unresponsive, and is out of service until it responds again", "after", limit)
	default:
		d.log.Info("a disk is responding again")
	}
}

// onCorrupt is called for a chunk that is found to be corrupt.
func (d *disk) onCorrupt(t topology.TargetID, id chain.ChunkID) {
	inode, index := wire.SplitChunkID(id)
	d.log.Error("a chunk is corrupt, and will be repaired from another replica", "chain", t.Chain(), "inode", uint64(inode), "chunk", index)
	d.counters.corruptions.Add(1)
	concurrent.Notify(d.corrupt)
}

// measure keeps the free space up to date for heartbeats, which must not wait for a disk.
func (d *disk) measure() {
	for round := 1; d.s.sleep(heartbeatInterval) && d.Err() == nil; round++ {
		if round%capacityEvery == 0 {
			d.noteCapacity()
		}
		releasing := d.Releasing()
		n, err := d.Free()
		if errors.Is(err, fs.ErrNotExist) {
			d.fail(fmt.Errorf("its directory is gone: %w", err))
		}
		d.noteFree(n, err)
		d.releasing.Store(releasing)
		if releasing > 0 && d.free.Load() < leader.ReserveBytes { // writes may be waiting for that space
			d.ReleaseNow()
		}
	}
}

// unknownSpace stands for the free space of a file system that does not report it.
const unknownSpace = math.MaxUint64

func (d *disk) noteFree(n uint64, err error) {
	if err != nil {
		n = unknownSpace
	}
	d.free.Store(n)
}

func (d *disk) noteCapacity() {
	if n, err := d.fs.Capacity(d.dir); err == nil {
		d.capacity.Store(n)
	}
}

// targets returns the targets on this disk, in order.
func (d *disk) targets() []*target { return d.s.targets.on(d.slot) }

// state returns the disk's status for a heartbeat.
func (d *disk) state() wire.DiskState {
	if err := d.unavailable(); err != nil {
		return wire.DiskState{Bad: err.Error()}
	}
	sum := d.Summary()
	r := wire.DiskState{Disk: d.number, Mark: sum.Mark, Quarantined: sum.Quarantined.Bytes, Capacity: d.capacity.Load(), Stored: sum.Stored.Bytes, Used: sum.Stored.Space}
	if free := d.free.Load(); free != unknownSpace {
		r.Free = d.s.metadata.leftOn(r.Capacity, free)
		r.Full = r.Free < leader.ReserveBytes
		r.Releasing = d.releasing.Load() + d.backups.spare.Load()
	}
	if w := d.warning.Load(); w != nil {
		if all := d.targets(); len(all) == 0 && d.awaitsTargets() || slices.ContainsFunc(all, func(t *target) bool { return !t.current() }) {
			r.Warning = *w
		} else {
			d.warning.Store(nil)
		}
	}
	return r
}

// needed is false for a disk that has been drained.
func (d *disk) needed() bool {
	return d.mode() == topology.Active || d.awaitsTargets()
}

// awaitsTargets reports whether a disk without targets is in a chain.
func (d *disk) awaitsTargets() bool {
	f, _ := d.s.cfg.Router.Cluster()
	return f.InUse(d.slot)
}

// quiet returns a logger for the chunk table's replica, which drops messages below the warning level.
func quiet(l *slog.Logger) *slog.Logger { return slog.New(leveled{l.Handler()}) }

type leveled struct{ slog.Handler }

func (l leveled) Enabled(ctx context.Context, v slog.Level) bool {
	return v >= slog.LevelWarn && l.Handler.Enabled(ctx, v)
}
func (l leveled) WithAttrs(a []slog.Attr) slog.Handler { return leveled{l.Handler.WithAttrs(a)} }
func (l leveled) WithGroup(n string) slog.Handler      { return leveled{l.Handler.WithGroup(n)} }

func (d *disk) mode() topology.Mode {
	f, _ := d.s.cfg.Router.Cluster()
	me, _ := f.Server(d.slot.Server())
	return me.UsageOf(int(d.slot.Disk())).Mode
}
