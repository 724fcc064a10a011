package chunkstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"sync"
	"time"

	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/workerpool"
	"gopherwood/internal/engine/background"
	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/vfs"
)

// Open opens the disk in a directory, which may be empty. It converts the table of an earlier version.
//
// It sets a corrupt table aside, unless its log can rebuild it, and goes on with an empty one. The metadata servers recognize
// that by the disk's generation and watermark, and have it refilled; until then its blocks stay as they are.
func Open(ctx context.Context, cfg Config) (*Disk, error) {
	if cfg.FS == nil {
		cfg.FS = vfs.OS()
	}
	cfg.CachedRows, cfg.Progress = cmp.Or(cfg.CachedRows, cachedRows), cmp.Or(cfg.Progress, cfg.Logger)
	d, err := open(ctx, cfg)
	if errors.Is(err, database.ErrCorrupt) { // the log of a young table is complete
		if aside, failed := database.SetAside(cfg.FS, path.Join(cfg.Dir, tableDir, database.DirName)); failed == nil {
			cfg.Logger.Error("the database of the chunk table is corrupt; trying to rebuild it from its log; check the disk", "err", err, "kept", aside)
			d, err = open(ctx, cfg)
		}
	}
	if !errors.Is(err, database.ErrCorrupt) && !errors.Is(err, datadir.ErrDatabaseMismatch) {
		return d, err
	}
	aside, failed := database.SetAside(cfg.FS, path.Join(cfg.Dir, tableDir))
	if failed != nil {
		return nil, fmt.Errorf("%v; it can't be set aside: %w", err, failed)
	}
	if errors.Is(err, datadir.ErrDatabaseMismatch) { // without the remedies for an ensemble
		err = errors.New("its database is missing, or does not match its log")
	}
	cfg.Logger.Error("the chunk table is lost: the disk is refilled from other replicas, and data without one is unavailable; check the disk", "err", err, "kept", aside)
	return open(ctx, cfg)
}

func open(ctx context.Context, cfg Config) (*Disk, error) {
	d := newDisk(cfg)
	if err := d.identity.read(); err != nil {
		return nil, err
	}
	if err := CheckRoom(cfg.FS, cfg.Dir); err != nil {
		return nil, ConfigError{err}
	}
	if err := d.openTable(ctx); err != nil {
		return nil, fmt.Errorf("open the disk in %s: %w", cfg.Dir, err)
	}
	if err := d.start(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("open the disk in %s: %w", cfg.Dir, err), d.Close())
	}
	return d, nil
}

func newDisk(cfg Config) *Disk {
	life, mu, callbacks := newLifetime(), new(sync.Mutex), &callbackQueue{more: make(chan struct{}, 1)}
	images := newImageSet(life, mu)
	table := newChunkTable(cfg, images)
	return &Disk{
		cfg: cfg, life: life, identity: identityStore{fs: cfg.FS, dir: cfg.Dir}, table: table, images: images,
		log: &tableLog{table: table, callbacks: callbacks}, callbacks: callbacks,
		mu: mu, writing: make(map[key]*write), torn: make(map[topology.TargetID]bool),
	}
}

// openTable opens the table, replays its log, and opens the files of blocks.
func (d *Disk) openTable(ctx context.Context) (err error) {
	rc := replica.Config{Dir: path.Join(d.cfg.Dir, tableDir), ServerID: 1, SnapshotBytes: cmp.Or(d.cfg.CheckpointBytes, tableLogBytes), Logger: d.cfg.Logger}
	rc.FS = d.cfg.FS
	rc.Program = "ark"
	rc.Background = &background.Flusher{Flush: d.table.checkpoint} // a single member applies nothing that is not in its log
	if d.log.r, err = replica.Start(rc, machine{d.table}); err == nil {
		if err = d.log.r.Sync(ctx); err == nil {
			d.blocks, err = openBlocks(d.cfg.FS, path.Join(d.cfg.Dir, "blocks"), d.cfg.Handles)
		}
		if err != nil {
			err = errors.Join(cmp.Or(d.log.r.Err(), err), d.log.r.Close())
		}
	}
	if corrupt, ok := errors.AsType[*raftlog.CorruptError](err); ok { // without the remedies for an ensemble
		err = corrupt
	}
	if err != nil && d.table.db != nil {
		err = errors.Join(err, d.table.db.Close())
	}
	return err
}

// start recovers from a crash, starts the background tasks, and records that the disk has been opened.
func (d *Disk) start(ctx context.Context) error {
	d.sums, d.pool = newSumFiles(d.blocks), workerpool.Until(d.life.ctx.Done())
	d.log.flushTimer = time.AfterFunc(time.Hour, d.log.flush)
	slack := d.recoverBlocks()
	d.callbacks.stop = concurrent.Start(d.callbacks.run)
	d.tasks.Go(d.table.keepSaving)
	d.tasks.Go(func() {
		select {
		case <-d.log.r.Done():
		case <-d.table.db.Failed():
		}
		d.life.fail(cmp.Or(d.table.db.Err(), d.log.r.Err(), replica.ErrClosed))
	})
	d.upgradeTable()
	d.markTruncated()
	d.dropTorn()
	d.tasks.Go(func() { d.blocks.punch(d.life.ctx) })
	d.tasks.Go(d.images.flushSmall)
	d.tasks.Go(merger{d.images}.run)
	d.tasks.Go(func() { d.sums.run(d.life.ctx) })
	d.tasks.Go(func() { d.findSlack(slack) })
	opened := make(chan struct{})
	d.log.lockAndAdd(&change{Kind: begin}, func() { close(opened) })
	select {
	case <-opened:
	case <-d.life.broken.Done():
		return d.Err()
	case <-ctx.Done():
		return ctx.Err()
	}
	d.table.db.WaitForSpace(true)
	return d.identity.noteConverted()
}

// Close makes all changes durable, unless the disk takes too long. The disk must not be used afterward, and all Chunks
// must have been released.
func (d *Disk) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	d.table.db.WaitForSpace(false)
	if d.Err() == nil && d.log.sync(ctx) == nil { // an error leaves the disk as a crash would, which is safe
		_ = d.table.checkpoint(ctx)
	}
	d.life.close()
	d.images.wake()
	err := d.log.r.Close()
	d.callbacks.stop() // a callback may start more writes
	d.tasks.Wait()
	d.log.flushTimer.Stop()
	return errors.Join(err, d.table.db.Close(), d.blocks.close())
}
