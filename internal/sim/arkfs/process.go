package arkfs

import (
	"context"
	"errors"
	"net"
	"sync/atomic"

	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/sim/bubble"
)

// process is one run of "ark serve".
type process struct {
	sockets *bubble.Endpoint
	ctx     context.Context // ends with it
	cancel  context.CancelFunc
	server  atomic.Pointer[server.Server]
	refusal atomic.Pointer[error] // why it did not start
	syncing atomic.Int32          // syncs of its databases that are under way
}

func (w *world) spawn(h *host) *process {
	p := &process{sockets: w.Net.Endpoint(h.id, nil)}
	p.ctx, p.cancel = context.WithCancel(w.ctx)
	cfg, disks := w.serverConfig(h, p), h.allDisks()
	w.Tasks.Go(func() {
		for corrupt := p.runServer(cfg); corrupt != nil && p.ctx.Err() == nil; corrupt = p.runServer(cfg) {
			w.Count("remedy: restart for a corrupt database", "server ", cfg.ID, ": ", corrupt)
			if !anyDamaged(disks) {
				w.Fatalf("server %d finds a database corrupt that no fault has damaged: %v", cfg.ID, corrupt)
			}
			bubble.Sleep(p.ctx, bubble.StepEvery) // an endless series of restarts must not stop virtual time
		}
	})
	return p
}

func (w *world) serverConfig(h *host, p *process) server.Config {
	mounts := map[string]vfs.FS{}
	for _, d := range h.allDisks() {
		mounts[d.dir] = &mount{FS: d.mem, disk: d, world: w, process: p, latency: bubble.UpTo(w.faults.rng, w.diskLatency)}
	}
	cfg := server.Config{
		ID: h.id, Dir: stateDir, Addr: address(h.id), Masters: map[uint16]string{}, Servers: w.servers, Copies: w.copies,
		Rack: h.rack, Logger: w.Trace.Logger(h.id), CacheBytes: w.databases.cacheBytes,
		Env: server.Env{
			FS:             func(dir string) vfs.FS { return mounts[dir] },
			Listen:         func(addr string) (net.Listener, error) { return p.sockets.Listen(addr), nil },
			Dial:           p.sockets.Dial,
			Replica:        func(c *replica.Config) { c.SnapshotBytes = w.databases.namespaceLogBytes },
			ClusterChanged: w.watcher.clusterChanged,
			ChunkBytes:     uint32(w.chunkBytes), ChainsPerDisk: w.chainsPerDisk, KeepRemoved: w.keepRemoved, Trash: w.trash,
			CachedRows: w.databases.cachedRows, CheckpointBytes: w.databases.tableLogBytes,
		},
	}
	for _, m := range w.metadataHosts() {
		cfg.Masters[m.id] = address(m.id)
	}
	for _, d := range h.mounted() {
		cfg.Disks = append(cfg.Disks, d.dir)
	}
	return cfg
}

// runServer runs one server. It returns the error of a corrupt database, for which another server takes its place.
func (p *process) runServer(cfg server.Config) (corrupt error) {
	s, err := server.Open(cfg)
	if errors.Is(err, database.ErrCorrupt) {
		return err
	}
	if err != nil {
		p.refusal.Store(&err)
		return nil
	}
	if err = s.Join(p.ctx); err == nil {
		p.server.Store(s)
		for s.Corrupt() == nil && bubble.Sleep(p.ctx, corruptionPoll) {
		}
	}
	if corrupt = s.Corrupt(); corrupt != nil && p.ctx.Err() == nil {
		p.server.Store(nil)
		ctx, cancel := context.WithTimeout(p.ctx, commandTimeout)
		defer cancel()
		_ = s.Shutdown(ctx) // it reports the corruption again
		return corrupt
	}
	if _ = s.Close(); err != nil { // if it has joined, its disks and sockets are gone
		p.refusal.Store(&err)
	}
	return nil
}

// err is why the process exits, or nil.
func (p *process) err() error {
	if s := p.server.Load(); s != nil && s.Corrupt() == nil {
		return s.Err()
	}
	if err := p.refusal.Load(); err != nil {
		return *err
	}
	return nil
}
