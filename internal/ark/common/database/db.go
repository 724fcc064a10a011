package database

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"

	"gopherwood/internal/platform/sock"
	"gopherwood/internal/platform/vfs"
)

// ErrCorrupt is matched by the error of a database whose files are damaged.
var ErrCorrupt = errors.New("the database is corrupt")

var errClosed = errors.New("the database is closed")

// Cache has the blocks and the open tables that the databases of a server share.
type Cache struct {
	blocks *pebble.Cache
	tables *pebble.FileCache
}

// NewCache returns a cache of the given size. It adds room for the recent changes of each database, which the engine
// charges to it.
func NewCache(bytes int64, databases int) *Cache {
	return &Cache{pebble.NewCache(bytes + int64(databases)*2*memTableBytes), pebble.NewFileCache(1, min(maxOpenTables, sock.FileLimit()/4))}
}

// OutsideHeap is how much the cache and its databases may allocate where Go's memory limit does not see it. The engine
// uses C's allocator in a program that was built with cgo.
func (c *Cache) OutsideHeap() int64 {
	info, ok := debug.ReadBuildInfo()
	if ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "1"}) {
		return c.blocks.MaxSize()
	}
	return 0
}

// Close frees the cache once its databases are closed.
func (c *Cache) Close() {
	c.tables.Unref()
	c.blocks.Unref()
}

// Config describes a database.
type Config struct {
	FS     vfs.FS
	Dir    string // the caller keeps other processes out of it
	Cache  *Cache // nil: a small one of its own
	Logger *slog.Logger
	// ReadOnly opens a database that exists, verifies all of it, and changes nothing.
	ReadOnly bool
}

// DB is an open database.
type DB struct {
	cfg         Config
	files       *files
	options     *pebble.Options
	compactions *compactions
	engine      *pebble.DB

	life context.Context // ends with the failure as its cause
	end  context.CancelCauseFunc
	full atomic.Bool // the last flush or compaction has met a full disk

	mu    sync.Mutex     // keeps users from growing once Close has begun
	users sync.WaitGroup // the scrub, and the operations and snapshots that need the engine
}

// Open opens or creates a database. Until [DB.WaitForSpace], a full disk fails it.
func Open(cfg Config) (*DB, error) {
	if cfg.ReadOnly {
		cfg.FS = vfs.ReadOnly(cfg.FS)
	}
	db := &DB{cfg: cfg}
	db.life, db.end = context.WithCancelCause(context.Background())
	db.files, db.compactions = &files{fs: cfg.FS, db: db}, newCompactions(db)
	db.options = db.engineOptions()
	if err := db.open(); err != nil {
		return nil, fmt.Errorf("open %s: %w", cfg.Dir, err)
	}
	db.compactions.start()
	db.users.Go(db.scrubPeriodically)
	return db, nil
}

func (db *DB) open() (err error) {
	if err := db.cfg.FS.MkdirAll(db.cfg.Dir); err != nil && !db.cfg.ReadOnly {
		return err
	}
	if err := db.checkFormat(); err != nil {
		return err
	}
	if db.engine, err = pebble.Open(db.cfg.Dir, db.options); err != nil {
		if cause := db.files.lastErr.Load(); cause != nil {
			return *cause
		}
		return fmt.Errorf("%w: %v", ErrCorrupt, err) // the disk works, so its contents are at fault
	}
	db.verifyIfSuspect()
	if err := db.Err(); err != nil {
		return errors.Join(errors.Unwrap(err), db.engine.Close())
	}
	return nil
}

func (db *DB) engineOptions() *pebble.Options {
	o := &pebble.Options{
		FS: db.files, Logger: engineLogger{db}, FormatMajorVersion: engineFormat, DisableWAL: true, ReadOnly: db.cfg.ReadOnly, MaxOpenFiles: openFiles,
		CacheSize: MinCacheBytes + 2*memTableBytes, MemTableSize: memTableBytes, MemTableStopWritesThreshold: memTables,
		LBaseMaxBytes: baseLevelBytes, L0CompactionThreshold: level0Threshold, L0StopWritesThreshold: maxLevel0,
		EventListener: &pebble.EventListener{
			BackgroundError: db.backgroundError,
			DataCorruption:  func(info pebble.DataCorruptionInfo) { db.failRead(info.Details) },
			FlushEnd:        func(info pebble.FlushInfo) { db.full.Store(db.full.Load() && info.Err != nil) },
		},
	}
	if db.cfg.Cache != nil {
		o.Cache, o.FileCache = db.cfg.Cache.blocks, db.cfg.Cache.tables
	}
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(filterBits)
	}
	o.Levels[len(o.Levels)-1].FilterPolicy = pebble.NoFilterPolicy // those would crowd the cache, and most keys sought exist
	o.TargetFileSizes[0], o.TargetFileSizes[1] = 2*tableBytes, tableBytes
	o.Experimental.CompactionScheduler = db.compactions
	o.EnsureDefaults()
	return o
}

// backgroundError handles the error of a flush or a compaction, which the engine retries.
func (db *DB) backgroundError(err error) {
	if !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.ENOENT) {
		db.failRead(err)
	} else if db.Err() == nil && db.full.CompareAndSwap(false, true) {
		db.cfg.Logger.Warn("a database can't be written; retrying", "dir", db.cfg.Dir, "err", err)
	}
}

// WaitForSpace sets whether writes wait for space on a full disk, or fail the database. They must not wait while the
// owner can't be stopped.
func (db *DB) WaitForSpace(wait bool) { db.files.patient.Store(wait) }

// Err implements kv.DB.
func (db *DB) Err() error { return context.Cause(db.life) }

// Failed is closed when the database has failed or is being closed.
func (db *DB) Failed() <-chan struct{} { return db.life.Done() }

// Fail implements kv.DB.
func (db *DB) Fail(err error) {
	if err != nil {
		db.end(fmt.Errorf("%s: %w", db.cfg.Dir, err))
	}
}

// failRead is Fail for an error of the engine. A nil error is ignored.
func (db *DB) failRead(err error) {
	if err != nil && db.Err() == nil && isCorruption(err) {
		db.markSuspect(err)
		err = fmt.Errorf("%w: %v", ErrCorrupt, err)
	}
	db.Fail(err)
}

// acquire keeps the engine open until db.users.Done. It returns false if the database has failed.
func (db *DB) acquire() bool {
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.Err() != nil {
		return false
	}
	db.users.Add(1)
	return true
}

// Flush makes all committed batches durable.
func (db *DB) Flush(ctx context.Context) error {
	if done := db.StartFlush(); done != nil {
		select {
		case <-done:
		case <-db.Failed():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return db.Err()
}

// StartFlush is Flush without waiting. It returns a channel that is closed at its end, or nil after a failure.
func (db *DB) StartFlush() <-chan struct{} {
	if !db.acquire() {
		return nil
	}
	defer db.users.Done()
	done, err := db.engine.AsyncFlush()
	db.Fail(err)
	return done
}

// Compact rewrites the tables without what was deleted, one part of the keys at a time, so that it needs little space.
func (db *DB) Compact(ctx context.Context) error {
	if !db.acquire() {
		return db.Err()
	}
	defer db.users.Done()
	levels, err := db.engine.SSTables()
	if db.failRead(err); err != nil {
		return err
	}
	bounds := [][]byte{{}}
	for _, t := range levels[len(levels)-1] {
		bounds = append(bounds, t.Largest.UserKey)
	}
	bounds = slices.CompactFunc(append(bounds, []byte{math.MaxUint8}), bytes.Equal)
	for i := 1; i < len(bounds) && err == nil; i++ {
		err = db.engine.Compact(ctx, bounds[i-1], bounds[i], false)
	}
	return err
}

// Bytes returns the disk space that the database's tables take. Unlike the engine's metrics, it does not wait for a
// sync of the manifest.
func (db *DB) Bytes() (total uint64) {
	if !db.acquire() {
		return 0
	}
	defer db.users.Done()
	levels, err := db.engine.SSTables()
	db.failRead(err)
	for _, tables := range levels {
		for _, t := range tables {
			total += t.Size
		}
	}
	return total
}

// Close closes the database without flushing it, once its snapshots are closed. It is called once.
func (db *DB) Close() error {
	db.mu.Lock()
	db.Fail(errClosed)
	db.mu.Unlock()
	db.users.Wait()
	return db.engine.Close()
}

// engineLogger implements pebble.Logger.
type engineLogger struct{ db *DB }

func (engineLogger) Infof(string, ...any) {}

func (l engineLogger) Errorf(format string, args ...any) {
	if l.db.Err() == nil {
		l.db.cfg.Logger.Warn("the database engine reports an error", "dir", l.db.cfg.Dir, "err", fmt.Sprintf(format, args...))
	}
}

// Fatalf is for the engine's broken invariants. No I/O error gets here; see files.
func (l engineLogger) Fatalf(format string, args ...any) {
	panic(fmt.Sprintf("database %s: %s", l.db.cfg.Dir, fmt.Sprintf(format, args...)))
}
