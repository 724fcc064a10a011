// Package filecache adds write-back and read-ahead to the open files of a client, within a budget of memory. All handles
// of an inode share its state, so they see each other's writes at once.
//
// A write is copied into a batch for its chunk (writeback.go). The batch goes to the storage servers when a sequential
// writer fills the chunk, when memory runs short, before a read of its range, or at a sync, which a timer also starts.
// A sync waits for the batches, and then reports the length and the written ranges to the metadata servers. A small
// file's only batch goes there too, in the same command.
//
// Consistency between clients is close-to-open: [Cache.Open] and a lock fetch the attributes, and [Handle.Sync] and an
// unlock return when the data are durable and the length is reported. Any goroutine may use a Cache and a Handle.
//
// The Go package ark uses the same write-back and read-ahead through a [Buffer], which has one user and no timers.
package filecache

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// ErrClosed refuses a write after [Cache.Close].
var ErrClosed = errors.New("the file system is being unmounted")

// Config sets the budgets, in bytes.
type Config struct {
	Dirty  int64 // data that are not written back yet
	Ahead  int64 // data that were read ahead
	Logger *slog.Logger
	// Path returns a file's path for the log, or "". It is called with the file locked, and may be nil.
	Path func(namespace.Inode) string
	// Collect, if not nil, makes the last writes that Close accepts.
	Collect func(context.Context)
}

// Cache holds the open files of a client.
type Cache struct {
	cfg    Config
	client *client.Client
	ctx    context.Context // for background work; the client's context
	pooled bool            // it belongs to a Pool

	dirty, ahead *atomic.Int64    // bytes; in a Pool they are one counter
	sending      atomic.Int64     // bytes; a subset of dirty
	streams      atomic.Int64     // handles that have read ahead
	written      concurrent.Event // a write-back has ended
	closed       atomic.Bool
	readers      sync.Map    // has each open *Reader that has read ahead as a key
	full         atomic.Bool // the last write-back to a chain has found no space

	mu      sync.Mutex // guards the fields below, and file.handles
	files   map[namespace.Inode]*file
	handles map[*Handle]struct{}
	lost    map[namespace.Inode]error // see NoteLost
}

// New returns a cache, which works until the client is closed.
func New(c *client.Client, cfg Config) *Cache {
	cache := newCache(c, cfg)
	cache.files, cache.handles = make(map[namespace.Inode]*file), make(map[*Handle]struct{})
	cache.lost = make(map[namespace.Inode]error)
	go cache.run()
	return cache
}

func newCache(c *client.Client, cfg Config) *Cache {
	if cfg.Path == nil {
		cfg.Path = func(namespace.Inode) string { return "" }
	}
	return &Cache{cfg: cfg, client: c, ctx: c.Context(), dirty: new(atomic.Int64), ahead: new(atomic.Int64)}
}

// LoggerOf returns a logger that names an inode, with its path if that is known.
func (c *Cache) LoggerOf(id namespace.Inode) *slog.Logger {
	if path := c.cfg.Path(id); path != "" {
		return c.cfg.Logger.With("path", path, "inode", uint64(id))
	}
	return c.cfg.Logger.With("inode", uint64(id))
}

// Access is the mode in which a file is opened.
type Access struct{ Writes, Appends bool }

// Open opens a regular file, and fetches its attributes.
func (c *Cache) Open(ctx context.Context, id namespace.Inode, how Access) (*Handle, error) {
	a, err := c.client.Stat(ctx, id)
	if err != nil {
		return nil, err
	}
	return c.OpenWithAttr(ctx, a, how)
}

// OpenWithAttr is Open with attributes that were just fetched.
func (c *Cache) OpenWithAttr(ctx context.Context, a namespace.Attr, how Access) (*Handle, error) {
	if a.Kind != namespace.File {
		return nil, namespace.NotRegular
	}
	c.mu.Lock()
	f := c.acquireLocked(a.ID)
	if f == nil {
		f = newFile(c, c.client.Reader(a), false)
		c.files[f.id] = f
	}
	c.mu.Unlock()
	if err := f.reopen(ctx, a, how.Writes); err != nil {
		c.release(f)
		return nil, err
	}
	return c.newHandle(f, how), nil
}

// Create executes a wire.OpCreateAt that opens the file. It also returns the other inodes that it has changed.
func (c *Cache) Create(ctx context.Context, cmd *wire.Command, how Access) (*Handle, []namespace.Attr, error) {
	cmd.Flags |= wire.Buffered
	core, changed, err := c.client.Writer(ctx, cmd)
	if err != nil {
		return nil, nil, err
	}
	if !how.Writes {
		core.StopWriting()
	}
	if f := c.add(core, how.Writes); f != nil {
		return c.newHandle(f, how), changed, nil
	}
	defer core.Release() // another handle was opened meanwhile: share its file
	h, err := c.Open(ctx, core.Attr().ID, how)
	return h, changed, err
}

// acquire returns the open file of an inode, or nil. The caller must release it.
func (c *Cache) acquire(id namespace.Inode) *file {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.acquireLocked(id)
}

func (c *Cache) acquireLocked(id namespace.Inode) *file {
	f := c.files[id]
	if f == nil || f.core.Obsolete() {
		return nil
	}
	f.handles++
	return f
}

// add registers a newly opened file. It returns nil if the inode is already open.
func (c *Cache) add(core *client.File, writes bool) *file {
	f := newFile(c, core, writes)
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.files[f.id]; old != nil && !old.core.Obsolete() {
		return nil
	}
	c.files[f.id] = f
	return f
}

func (c *Cache) release(f *file) {
	c.mu.Lock()
	f.handles--
	last := f.handles == 0
	if last && c.files[f.id] == f {
		delete(c.files, f.id)
	}
	c.mu.Unlock()
	if last {
		f.core.Release()
	}
}

// Observe records attributes from the metadata servers. If the file is open, the result includes local writes.
func (c *Cache) Observe(a namespace.Attr) namespace.Attr {
	f := c.acquire(a.ID)
	if f == nil {
		return a
	}
	defer c.release(f)
	f.core.Observe(a)
	return f.attr()
}

// Dirty returns the bytes that are not written back yet.
func (c *Cache) Dirty() int64 { return c.dirty.Load() }

// NoteFull makes writes wait for their write-back, until one ends without client.ErrNoSpace.
func (c *Cache) NoteFull() { c.full.Store(true) }

// SetAttr applies set to an inode of any kind, after all pending writes. It returns the attributes as the metadata
// servers have them.
func (c *Cache) SetAttr(ctx context.Context, id namespace.Inode, set *namespace.Update) (namespace.Attr, error) {
	if f := c.acquire(id); f != nil {
		defer c.release(f)
		if applied, err := f.sync(ctx, set); applied || err != nil {
			return f.core.Reported(), err
		}
	}
	changed, err := c.client.Change(ctx, &wire.Command{Op: wire.OpSync, Inode: id, Set: set})
	if err != nil {
		return namespace.Attr{}, err
	}
	c.Observe(changed[0])
	return changed[0], nil
}

// Truncate sets the length of a regular file, and applies set, which may be nil. Its result is like that of SetAttr.
func (c *Cache) Truncate(ctx context.Context, id namespace.Inode, length int64, set *namespace.Update) (namespace.Attr, error) {
	h, err := c.Open(ctx, id, Access{})
	if err != nil {
		return namespace.Attr{}, err
	}
	defer h.Close()
	err = h.f.truncate(ctx, h, length, set)
	return h.Reported(), err
}

func (c *Cache) openHandles() []*Handle {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Keys(c.handles))
}

// run periodically writes back old dirty data, and drops unused read-ahead data.
func (c *Cache) run() {
	for range concurrent.Ticks(c.ctx, tick) {
		for _, h := range c.openHandles() {
			h.stream.expire()
			h.direct.expire()
			if h.how.Writes {
				h.f.syncIfDue()
			}
		}
		for r := range c.readers.Range {
			r.(*Reader).stream.expire()
		}
	}
}
