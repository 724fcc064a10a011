package fusefs

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/client/fusedev"
	"gopherwood/internal/platform/concurrent"
)

// FS is the file system: a fuse.RawFileSystem. Each group of requests has a type of its own.
type FS struct {
	names
	dirs
	files
	locks
	xattrs
	unsupported
	m *mount
}

var _ fuse.RawFileSystem = (*FS)(nil)

// unsupported answers all other requests with ENOSYS. It is nested so that the other types' methods take precedence.
type unsupported struct{ fuse.RawFileSystem }

// mount is what all requests share.
type mount struct {
	cfg      Config
	client   *client.Client
	cache    *filecache.Cache
	kernel   *fusedev.Conn
	inodes   inodeCache
	nodes    nodes
	lookups  recentLookups
	files    openFiles
	stop     stopping
	callers  callers
	counters counters
	stalls   stalls
	point    mountPoint
	open     table[*handle]
	listing  table[*listing]

	connected    chan struct{}             // closed by Connect
	sharesMemory atomic.Bool               // a lock has been requested on a file of shared memory
	gaveUp       atomic.Pointer[time.Time] // when an exiting process last stopped waiting for the servers
}

// New returns the file system of a client, which need not be connected. Requests wait for Connect, except those that
// mountPoint answers.
func New(c *client.Client, cfg Config) *FS {
	cfg.Memory = cmp.Or(cfg.Memory, DefaultMemory)
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	m := &mount{cfg: cfg, client: c, connected: make(chan struct{})}
	spare := cfg.Memory - baseMemory
	m.inodes.all.Limit, m.point.m = int(spare/inodeCacheShare), m
	m.nodes.init()
	m.point.space.Store(&cachedSpace{})
	m.cache = filecache.New(c, filecache.Config{
		Dirty: spare / dirtyShare, Ahead: spare / aheadShare, Logger: cfg.Logger, Path: m.inodes.path,
		Collect: m.collectMappedPages,
	})
	return &FS{names{m}, dirs{m}, files{m}, locks{m}, xattrs{m}, unsupported{fuse.NewDefaultRawFileSystem()}, m}
}

// Connect waits for the servers, and for a new cluster to bootstrap. It may be repeated, but not concurrently.
func (fs *FS) Connect(ctx context.Context) error {
	m := fs.m
	if m.isConnected() {
		return nil
	}
	for _, step := range []func(context.Context) error{
		m.client.Connect, m.client.AwaitUsable, m.point.findRoot, m.point.fetchSpace, m.point.fetchRoot,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	m.inodes.pin(m.inodes.rootID()) // for mountPoint, during an outage
	close(m.connected)
	return nil
}

// AwaitConnection waits until Connect has succeeded, for at most the client's timeout.
func (fs *FS) AwaitConnection(ctx context.Context) error { return fs.m.awaitConnection(ctx) }

func (m *mount) isConnected() bool { return concurrent.IsClosed(m.connected) }

func (m *mount) awaitConnection(ctx context.Context) error {
	if m.isConnected() {
		return nil
	}
	select {
	case <-m.connected:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(m.client.Timeout()):
		return errors.New("no server has responded since the mount began")
	}
}

// MountOptions returns the options that the file system depends on.
func (fs *FS) MountOptions() fuse.MountOptions {
	o := fuse.MountOptions{
		Options: []string{"default_permissions"}, MaxWrite: int(min(requestBytes, fs.m.cfg.Memory/requestShare/ioBytes*ioBytes)), MaxBackground: maxBackground,
		EnableLocks: true, EnableSymlinkCaching: true,
		ExtraCapabilities: fuse.CAP_ASYNC_DIO | fuse.CAP_HANDLE_KILLPRIV_V2 | fuse.CAP_DIRECT_IO_ALLOW_MMAP,
		// The kernel has no use for the entries of a listing, as it caches no names.
		DisabledCapabilities: fuse.CAP_READDIRPLUS | fuse.CAP_PASSTHROUGH | fuse.CAP_ALLOW_IDMAP,
	}
	if fs.m.cfg.ReadOnly {
		o.Options = append(o.Options, "ro")
	}
	return o
}

// String implements fuse.RawFileSystem.
func (*FS) String() string { return "ark" }

// Attach gives the file system its connection, before the first request.
func (fs *FS) Attach(c *fusedev.Conn) {
	fs.m.kernel = c
	go fs.m.refresh()
}

// table gives its values numbers, such as the kernel's file handles.
type table[T any] struct {
	mu   sync.RWMutex
	last uint64
	all  map[uint64]T
}

func (t *table[T]) add(v T) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.all == nil {
		t.all = make(map[uint64]T)
	}
	t.last++
	t.all[t.last] = v
	return t.last
}

func (t *table[T]) get(n uint64) T {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.all[n]
}

func (t *table[T]) len() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.all)
}

func (t *table[T]) remove(n uint64) T {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := t.all[n]
	delete(t.all, n)
	return v
}
