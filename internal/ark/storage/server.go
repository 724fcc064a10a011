package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"gopherwood/internal/ark/chart"
	"gopherwood/internal/ark/crew"
	"gopherwood/internal/ark/fleet"
	"gopherwood/internal/ark/store"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/vfs"
)

// Config describes a server.
type Config struct {
	Server uint16
	Addr   string   // where others reach it
	Dirs   []string // a directory on each disk
	Chart  *chart.Chart
	Logger *slog.Logger
	FS     func(dir string) vfs.FS // of each of Dirs; nil: the machine's

	ScrubRate  int64         // bytes a second that the scrub reads from each disk; 0: DefaultScrubRate, negative: no scrub
	Quarantine time.Duration // how long chunks are kept that a resync has displaced; 0: masters.DefaultQuarantine
}

// Server is a server's disks. Any goroutine may use it.
type Server struct {
	cfg    Config
	began  time.Time
	disks  []*disk             // by place
	room   *semaphore.Weighted // for clients' writes
	reads  *semaphore.Weighted // for data that are read for clients
	copies *semaphore.Weighted // that bring others up to date
	urgent *semaphore.Weighted // chunks with a client's write, which don't wait for those
	crew   *crew.Crew          // for reads
	seq    atomic.Uint64       // of its own requests
	full   atomic.Pointer[map[uint32]bool]
	beats  chan struct{}
	ctx    context.Context
	end    context.CancelFunc
	tasks  sync.WaitGroup

	mu      sync.RWMutex
	targets map[uint32]*target // by chain
	copying map[copyKey]bool   // what waits to be read for others
}

// disk is one of a server's.
type disk struct {
	*store.Disk
	dir    string
	number uint64
	life   uint64
}

// Start opens the disks, and takes part in the fleet. It waits for the masters.
func Start(ctx context.Context, cfg Config) (*Server, error) {
	if cfg.FS == nil {
		cfg.FS = func(string) vfs.FS { return vfs.OS() }
	}
	s := &Server{
		cfg: cfg, began: time.Now(), room: semaphore.NewWeighted(writeBytes), reads: semaphore.NewWeighted(readBytes), copies: semaphore.NewWeighted(copiesAtOnce), urgent: semaphore.NewWeighted(copiesAtOnce), crew: crew.New(),
		beats: make(chan struct{}, beatsAtOnce), targets: make(map[uint32]*target), copying: make(map[copyKey]bool),
	}
	s.ctx, s.end = context.WithCancel(context.Background())
	s.full.Store(&map[uint32]bool{})
	for _, dir := range cfg.Dirs {
		d, err := store.Open(ctx, store.Config{Dir: dir, FS: cfg.FS(dir), Logger: quiet(cfg.Logger), Lost: s.lost})
		if err != nil {
			return nil, errors.Join(err, s.closeDisks())
		}
		s.disks = append(s.disks, &disk{Disk: d, dir: dir, number: d.Identity().Disk, life: d.Life()})
	}
	if err := s.join(ctx); err != nil {
		return nil, errors.Join(err, s.closeDisks())
	}
	s.seq.Store(s.disks[0].life << 32)
	s.tasks.Go(s.follow)
	s.tasks.Go(s.step)
	s.tasks.Go(s.beat)
	return s, nil
}

// quiet leaves out what a table's replica says of itself.
func quiet(l *slog.Logger) *slog.Logger { return slog.New(leveled{l.Handler()}) }

type leveled struct{ slog.Handler }

func (l leveled) Enabled(ctx context.Context, v slog.Level) bool {
	return v >= slog.LevelWarn && l.Handler.Enabled(ctx, v)
}
func (l leveled) WithAttrs(a []slog.Attr) slog.Handler { return leveled{l.Handler.WithAttrs(a)} }
func (l leveled) WithGroup(n string) slog.Handler      { return leveled{l.Handler.WithGroup(n)} }

// join makes sure that the disks belong here, and has the masters take them in.
func (s *Server) join(ctx context.Context) error {
	waits := time.AfterFunc(waitQuietly, func() { s.cfg.Logger.Info("waiting for a majority of the masters") })
	defer waits.Stop()
	var f fleet.Fleet
	for ; f.ID == 0; f, _ = s.cfg.Chart.Fleet() { // until the file system has been founded
		if err := s.cfg.Chart.Refresh(ctx); err != nil {
			return err
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	for _, d := range s.disks {
		switch id := d.Identity(); {
		case id.FileSystem == 0:
		case id.FileSystem != f.ID:
			return fmt.Errorf("the disk in %s belongs to another file system; start this server with that one's masters, or give an empty directory", d.dir)
		case id.Server != s.cfg.Server:
			return fmt.Errorf("the disk in %s is server %d's, and this is server %d: start it with that number, or give an empty directory", d.dir, id.Server, s.cfg.Server)
		}
	}
	if err := s.sort(); err != nil {
		return err
	}
	me := fleet.Server{ID: s.cfg.Server, Addr: s.cfg.Addr, Level: fleet.MaxLevel}
	for _, d := range s.disks {
		me.Disks = append(me.Disks, d.number)
	}
	if err := s.alone(ctx, &f); err != nil {
		return err
	}
	done := &wire.Done{}
	if err := s.cfg.Chart.Call(ctx, wire.Do, &wire.Command{Do: wire.Join, Server: &me}, done); err != nil {
		return err
	}
	if done.Text != "" {
		return errors.New(done.Text)
	}
	for i, d := range s.disks {
		d.number = done.Disks[i]
		if err := d.Name(store.Identity{FileSystem: f.ID, Disk: d.number, Server: s.cfg.Server, Place: i}); err != nil {
			return err
		}
	}
	return nil
}

// alone makes sure that no other server has this one's number: it would lose its place.
func (s *Server) alone(ctx context.Context, f *fleet.Fleet) error {
	other, ok := f.Server(s.cfg.Server)
	if !ok || other.Addr == s.cfg.Addr {
		return nil // both can't listen there
	}
	for until := time.Now().Add(goneAfter); ; {
		w := &wire.Status{}
		if err := s.cfg.Chart.Lead(ctx, wire.Look, nil, w); err != nil {
			return err
		}
		i := slices.IndexFunc(w.Fleet.Servers, func(o fleet.Server) bool { return o.ID == s.cfg.Server })
		if i < 0 || w.Seen[i].AgoMs < 0 || w.Seen[i].AgoMs > goneAfter.Milliseconds()/2 {
			return nil
		}
		if time.Now().After(until) {
			return fmt.Errorf("server %d is running at %s: stop that one, or give this one another number", s.cfg.Server, other.Addr)
		}
		select {
		case <-time.After(beatEvery):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// sort has disks that are known be where they were, in whatever order they are given, and new ones in between.
func (s *Server) sort() error {
	var known, fresh []*disk
	for _, d := range s.disks {
		if d.number > 0 {
			known = append(known, d)
		} else {
			fresh = append(fresh, d)
		}
	}
	slices.SortFunc(known, func(a, b *disk) int { return cmp.Compare(a.Identity().Place, b.Identity().Place) })
	for i := range s.disks {
		if len(known) > 0 && known[0].Identity().Place == i || len(fresh) == 0 && len(known) > 0 {
			if p := known[0].Identity().Place; p != i {
				return fmt.Errorf("%s is disk %d of this server, and one before it is missing: name the directories of all its disks, an empty one for a lost disk", known[0].dir, p)
			}
			s.disks[i], known = known[0], known[1:]
			continue
		}
		s.disks[i], fresh = fresh[0], fresh[1:]
	}
	return nil
}

// now is the time for targets, in milliseconds.
func (s *Server) now() int64 { return time.Since(s.began).Milliseconds() + 1 }

// Err says why the server is of no use any more: all of its disks have failed. Nil: it works.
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

// Close stops the server. No requests may come any more.
func (s *Server) Close() error {
	s.end()
	for _, t := range s.all() {
		t.mu.Lock()
		t.sendAway() // some of the tasks wait, too, and nobody tells the targets the time any more
		t.mu.Unlock()
	}
	s.tasks.Wait()
	return s.closeDisks()
}

func (s *Server) closeDisks() error {
	s.end()
	defer s.crew.Close() // the disks may have the last reads answered
	errs := make([]error, len(s.disks))
	var wg sync.WaitGroup
	for i, d := range s.disks {
		wg.Go(func() { errs[i] = d.Close() })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// follow opens the targets that the masters have placed here.
func (s *Server) follow() {
	for {
		f, changed := s.cfg.Chart.Fleet()
		for i := range f.Chains {
			for _, m := range f.Chains[i].Members {
				if m.Target.Slot().Server() == s.cfg.Server && int(m.Target.Slot().Disk()) < len(s.disks) {
					s.open(m.Target)
				}
			}
		}
		select {
		case <-changed:
		case <-s.ctx.Done():
			return
		}
	}
}

func (s *Server) open(id fleet.TargetID) {
	if s.target(id.Chain()) != nil {
		return
	}
	t := &target{s: s, id: id, disk: s.disks[id.Slot().Disk()], calls: make(map[*call]struct{})}
	t.begin()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.targets[id.Chain()] = t
}

// target is the one of a chain, or nil.
func (s *Server) target(chain uint32) *target {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.targets[chain]
}

func (s *Server) all() []*target {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Collect(maps.Values(s.targets))
}

// step tells the targets the time.
func (s *Server) step() {
	clock := time.NewTicker(tick)
	defer clock.Stop()
	for {
		select {
		case <-clock.C:
		case <-s.ctx.Done():
			return
		}
		for _, t := range s.all() {
			t.tick()
		}
	}
}
