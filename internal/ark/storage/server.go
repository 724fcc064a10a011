package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/foreground"
	"gopherwood/internal/ark/common/leaseclock"
	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/common/workerpool"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/filewatch"
	"gopherwood/internal/platform/vfs"
)

// Config describes a server.
type Config struct {
	Server              uint16
	Addr                string                           // advertised address
	Rack                string                           // its failure domain; may be empty
	CertificateProblems func() []wire.CertificateProblem // for its heartbeats; nil: none
	Dirs                []string                         // a directory on each disk
	DefaultDir          bool                             // Dirs is only the default disk's
	// UnlistedDir is the default disk's directory, if that holds a disk and is not among Dirs.
	UnlistedDir string
	MasterDir   string // of this server's metadata, if it has any
	Router      *routing.Router
	Access      *AccessKeeper // must get each topology before the Router announces it; nil: none are kept
	Logger      *slog.Logger
	FS          func(dir string) vfs.FS // of each of Dirs, and of MasterDir's parent; nil: the OS's

	// CheckMounted returns an error if a directory's file system is not mounted yet. Nil: mounts are never late.
	CheckMounted func(dir string) error

	// AwaitMember returns once the other metadata servers have admitted this server's, which they don't do for a clone.
	// Nil: it has none.
	AwaitMember func(context.Context) error

	Complaints      func() []detector.Complaint // those of its metadata server; may be nil
	MetadataBytes   func() uint64               // the size of the database in MasterDir; may be nil
	Cache           *database.Cache             // for the chunk tables; nil: a small one each
	CachedRows      int                         // see chunkstore.Config
	CheckpointBytes int64                       // likewise
	Handles         *semaphore.Weighted         // likewise
	Clients         *foreground.Activity        // that comparisons of replicas yield to; may be nil

	MemoryLimit int64         // of the process, in bytes; 0: none
	ScrubRate   int64         // bytes per second that the scrub reads from each disk; 0: see scrubPace, negative: none
	Quarantine  time.Duration // how long chunks are kept that a resync has displaced; 0: leader.DefaultQuarantine
}

// budget returns so many bytes, but at most a fraction of the memory limit that still holds a chunk.
func (c *Config) budget(bytes, share int64) int64 {
	if c.MemoryLimit == 0 {
		return bytes
	}
	return min(bytes, max(c.MemoryLimit/share, chunkstore.MaxChunkBytes))
}

// Server is the storage service for one server's disks. It is safe for concurrent use.
type Server struct {
	cfg         Config
	clock       *leaseclock.Clock
	fileSystem  uint64
	disks       []*disk             // by place
	writeBudget *semaphore.Weighted // for clients' writes
	pool        *workerpool.Pool    // for reads
	seq         atomic.Uint64       // of its own requests
	targets     targetSet
	uploads     uploads
	heartbeater heartbeater
	metadata    metadataSpace
	shares      shares
	delegated   *semaphore.Weighted // copies that other replicas are sending for this server
	twins       twins
	backups     backups
	deleted     filewatch.Deleted
	replaced    atomic.Pointer[error]  // by another process with this server's ID
	arrived     atomic.Pointer[string] // see Arrived
	reclaimable atomic.Bool            // see wire.HeartbeatResponse
	starved     atomic.Bool            // see wire.Heartbeat
	ctx         context.Context
	cancel      context.CancelFunc
	tasks       sync.WaitGroup
}

func newServer(cfg Config) *Server {
	if cfg.FS == nil {
		cfg.FS = func(string) vfs.FS { return vfs.OS() }
	}
	cfg.Access = cmp.Or(cfg.Access, &AccessKeeper{})
	cfg.Quarantine = cmp.Or(cfg.Quarantine, leader.DefaultQuarantine)
	s := &Server{
		cfg: cfg, clock: leaseclock.New(),
		writeBudget: semaphore.NewWeighted(cfg.budget(writeBytes, writeShare)),
		uploads:     uploads{prefixes: make(map[wire.Prefix]keptPrefix)},
		delegated:   semaphore.NewWeighted(maxDelegated),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.pool = workerpool.Until(s.ctx.Done())
	s.heartbeater.init(s)
	s.twins.s, s.backups.s = s, s
	s.seq.Store(uint64(time.Now().UnixNano()))
	return s
}

// Start opens the disks and joins the cluster, which waits for the metadata servers. A failed disk is left out.
func Start(ctx context.Context, cfg Config) (*Server, error) {
	s := newServer(cfg)
	r := &registration{s: s}
	err := s.openDisks(ctx)
	if err == nil {
		err = r.join(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, s.closeDisks())
	}
	for _, d := range s.disks {
		if d.Disk == nil && d.absent.Load() {
			s.tasks.Go(d.awaitArrival)
		}
		if d.Err() != nil {
			continue
		}
		s.tasks.Go(newReconciler(d).run)
		s.tasks.Go(d.measure)
		s.tasks.Go(d.keepRepairing)
		s.tasks.Go((&scrubber{d: d}).run)
		s.tasks.Go(d.expire)
		s.tasks.Go(d.backups.run)
		s.tasks.Go(func() { s.watchFiles(d.fs, d.needed, chunkstore.VitalFiles(d.dir)...) })
	}
	if dir := s.cfg.MasterDir; dir != "" {
		s.tasks.Go(func() {
			s.watchFiles(s.cfg.FS(filepath.Dir(dir)), func() bool { return true },
				chunkstore.ReplicaIdentity(dir), filepath.Join(dir, database.DirName))
		})
	}
	if s.cfg.MetadataBytes != nil {
		s.tasks.Go(func() { s.metadata.watch(s) })
	}
	s.tasks.Go(r.renew)
	s.tasks.Go(s.twins.watch)
	s.tasks.Go(s.tickLoop)
	s.tasks.Go(func() { s.heartbeater.Run(s.ctx) })
	s.tasks.Go(func() { s.cfg.Router.Observe(s.ctx, s.cfg.Server, s.cfg.Complaints) })
	return s, nil
}

// openDisks opens all disks at once. It fails only for a mistake in the configuration.
func (s *Server) openDisks(ctx context.Context) error {
	for _, dir := range s.cfg.Dirs {
		s.disks = append(s.disks, newDisk(s, dir))
	}
	concurrent.Each(len(s.disks), len(s.disks), func(i int) { s.disks[i].open(ctx) })
	for _, d := range s.disks {
		if _, ok := errors.AsType[chunkstore.ConfigError](d.Err()); ok || errors.Is(d.Err(), vfs.ErrLocked) {
			return d.Err()
		}
	}
	return ctx.Err()
}

// now returns the targets' clock, in milliseconds.
func (s *Server) now() int64 { return s.clock.Elapsed().Milliseconds() + 1 }

// sleep returns false if the server stops first.
func (s *Server) sleep(d time.Duration) bool { return concurrent.Sleep(s.ctx, d) }

// Err returns an error if all disks have failed.
func (s *Server) Err() error {
	var errs []error
	for _, d := range s.disks {
		if d.Err() == nil {
			return nil
		}
		errs = append(errs, fmt.Errorf("the disk in %s has failed: %w", d.dir, d.Err()))
	}
	return errors.Join(errs...)
}

// Corrupt returns the error of a disk whose chunk table was found to be corrupt, or nil. Only a new Server can refill it.
func (s *Server) Corrupt() error {
	for _, d := range s.disks {
		if d.Disk != nil && errors.Is(d.Disk.Err(), database.ErrCorrupt) {
			return d.Disk.Err()
		}
	}
	return nil
}

// Replaced returns an error if another process has joined with this server's ID.
func (s *Server) Replaced() error { return valueOf(&s.replaced) }

// valueOf returns what p points to, or the zero value if it is nil.
func valueOf[T any](p *atomic.Pointer[T]) (zero T) {
	if v := p.Load(); v != nil {
		return *v
	}
	return zero
}

// Close stops the server. The caller must have stopped passing requests to it.
func (s *Server) Close() error {
	s.cancel()
	for _, t := range s.targets.all() {
		t.mu.Lock()
		t.rejectAll() // some tasks wait for these requests, which no tick will time out any more
		t.mu.Unlock()
	}
	s.tasks.Wait()
	return s.closeDisks()
}

func (s *Server) closeDisks() error {
	s.cancel()
	opened := slices.DeleteFunc(slices.Clone(s.disks), func(d *disk) bool { return d.Disk == nil })
	return errors.Join(concurrent.Map(opened, (*disk).Close)...)
}

// tickLoop monitors the disks, and ticks the targets.
func (s *Server) tickLoop() {
	for s.sleep(tick) {
		for _, d := range s.disks {
			d.watch()
		}
		for _, t := range s.targets.all() {
			t.tick()
		}
	}
}

// watchFiles checks that files exist, until the server stops. Each file system needs its own goroutine, as it may hang.
func (s *Server) watchFiles(fsys vfs.FS, needed func() bool, names ...string) {
	for s.sleep(fileCheckInterval) {
		for _, name := range s.deleted.Check(fsys, needed, names...) {
			s.cfg.Logger.Error("a file has been deleted, so its directory will not survive a restart: "+
				"see gopherwood ark status", "file", name)
		}
	}
}
