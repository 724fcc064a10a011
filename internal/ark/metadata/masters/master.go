// Package masters is a metadata server. It assembles a Raft replica, its state machine (package state) and, while it
// leads, a leader.Leader, and serves requests from them.
//
//	clients ── Command, Query ──▶ any server ──▶ replica ──▶ state.State, the same on each
//	storage ── Heartbeat ───────▶ the leader
//	admins ─── Manage, Check ───▶ the leader
//	both ───── Watch ───────────▶ any server: topology changes, for clients and storage
package masters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/foreground"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/common/workerpool"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/vfs"
)

// Config configures a metadata server.
type Config struct {
	Replica replica.Config
	// Addr is this server's advertised address, and Masters are the configured ones of all metadata servers. They show
	// whether the metadata was moved or copied here.
	Addr    string
	Masters map[uint16]string
	// Servers is how many storage servers must register before the first chains are created. Default: the number of
	// metadata servers.
	Servers int
	// Copies is the initial replication factor. Default: 3, or Servers if that is lower.
	Copies int
	// MinCopies is how many up-to-date replicas a write needs, 1 or 2. Default: 2, or 1 if Copies is 1.
	MinCopies int
	// ChunkBytes is the chunk size of new files, the same on all metadata servers. Default: [state.ChunkBytes]. For
	// tests.
	ChunkBytes uint32
	// ChainsPerDisk is how many chains a disk is in at bootstrap. Default 24. For tests.
	ChainsPerDisk int
	// KeepRemoved is how long the chunks of a removed file stay. Default 30 s. For tests.
	KeepRemoved time.Duration
	// Trash is topology.Policy.TrashMs of a new cluster; negative: off. Default: a day. For tests.
	Trash time.Duration
	// ClusterChanged is called, with the state locked, for each command that changes the topology.
	ClusterChanged func(before, after topology.Cluster)
	// Quarantine is how long orphaned chunks are kept. Default: [leader.DefaultQuarantine].
	Quarantine time.Duration
	FS         vfs.FS          // of Replica.Dir; nil: the OS's
	Cache      *database.Cache // nil: a small one
	Dialer     *wire.Dialer    // connects to storage servers
	Logger     *slog.Logger

	Clients *foreground.Activity // that snapshots and backups yield to; may be nil
}

// Master is a metadata server. It is safe for concurrent use.
type Master struct {
	cfg          Config
	r            *replica.Replica
	state        *state.State
	activeLeader atomic.Pointer[leader.Leader] // nil unless this server is the leader
	readLeases   atomic.Bool                   // the cluster is known to have topology.LevelLeases
	done         sync.WaitGroup
	ctx          context.Context
	cancel       context.CancelFunc

	pool       *workerpool.Pool
	updates    updates
	members    members
	relocation relocation
	obstacles  obstacles
	history    *leader.History
}

// Start starts a metadata server.
func Start(cfg Config) (*Master, error) {
	cfg.Servers = cmp.Or(cfg.Servers, len(cfg.Replica.Peers), 1)
	cfg.Copies = cmp.Or(cfg.Copies, min(copies, cfg.Servers))
	if cfg.Copies > cfg.Servers {
		return nil, fmt.Errorf("a replication factor of %d needs as many servers, but %d are expected", cfg.Copies, cfg.Servers)
	}
	cfg.MinCopies = cmp.Or(cfg.MinCopies, MaxMinCopies)
	cfg.ChainsPerDisk = cmp.Or(cfg.ChainsPerDisk, chainsPerDisk)
	cfg.KeepRemoved = cmp.Or(cfg.KeepRemoved, keepRemoved)
	cfg.Trash = max(0, cmp.Or(cfg.Trash, topology.DefaultTrashMs*time.Millisecond))
	cfg.Quarantine = cmp.Or(cfg.Quarantine, leader.DefaultQuarantine)
	if cfg.FS == nil {
		cfg.FS = vfs.OS()
	}
	if err := database.CheckRoom(cfg.FS, cfg.Replica.Dir); err != nil {
		return nil, err
	}
	m := &Master{cfg: cfg, history: leader.NewHistory()}
	db := database.Config{
		FS: cfg.FS, Dir: path.Join(cfg.Replica.Dir, database.DirName), Cache: cfg.Cache, Logger: cfg.Logger,
	}
	m.state = state.New(state.Config{
		Database: db, Replaceable: len(cfg.Replica.Peers) > 1, ChunkBytes: cfg.ChunkBytes, Clients: cfg.Clients,
		ClusterChanged: cfg.ClusterChanged, SessionExpired: m.logExpiry,
	})
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.pool = workerpool.Until(m.ctx.Done())
	var err error
	if m.r, err = m.startReplica(db.Dir); err != nil {
		m.cancel()
		return nil, errors.Join(err, m.state.Close())
	}
	m.members.r = m.r
	m.relocation = relocation{&m.cfg, m.state, &m.members}
	m.obstacles = obstacles{m.ctx, m.state, m.r, m.newPeers()}
	m.done.Go(func() { m.members.poll(m.ctx) })
	m.done.Go(m.regainSpace)
	m.done.Go(func() {
		for term := range m.r.Terms() {
			m.lead(term)
		}
	})
	return m, nil
}

func (m *Master) startReplica(databaseDir string) (*replica.Replica, error) {
	cfg := m.cfg.Replica
	if cfg.Logger != nil {
		cfg.Logger = slog.New(runbookHandler{cfg.Logger.Handler()})
	}
	cfg.Version = cmp.Or(cfg.Version, uint64(topology.MaxLevel))
	cfg.FS, cfg.ReadLease, cfg.BatchAppends = m.cfg.FS, true, true
	cfg.Background = m.state.Flusher()
	r, err := replica.Start(cfg, m.state)
	if err == nil {
		m.state.WaitForSpace(true)
	} else if errors.Is(err, datadir.ErrDatabaseMismatch) { // without the remedies for programmers
		err = fmt.Errorf(`%s is missing, or does not belong to the log beside it; put the right one back, `+
			`or rebuild the metadata with "gopherwood ark recover"`, databaseDir)
	}
	return r, withRunbook(err)
}

// Replica returns the underlying Raft replica, for administration.
func (m *Master) Replica() *replica.Replica { return m.r }

// State returns this server's copy of the metadata, which may lag.
func (m *Master) State() *state.State { return m.state }

// Err returns the error that has stopped the server, or nil.
func (m *Master) Err() error { return cmp.Or(m.state.Err(), withRunbook(m.r.Err())) }

// Status returns the cluster's status on the leader, and nil elsewhere. It is not confirmed by a quorum.
func (m *Master) Status() *wire.Status {
	if l := m.activeLeader.Load(); l != nil {
		return l.Status()
	}
	return nil
}

// Shutdown transfers leadership and stops the server.
func (m *Master) Shutdown(ctx context.Context) error {
	m.cancel()
	m.state.WaitForSpace(false)
	if m.Err() == nil {
		bounded, cancel := context.WithTimeout(ctx, closeTimeout)
		defer cancel()
		_ = m.state.Checkpoint(bounded) // it only shortens the next start
	}
	return errors.Join(m.r.Shutdown(ctx), m.Close())
}

// Close stops the server immediately.
func (m *Master) Close() error {
	m.cancel()
	m.state.WaitForSpace(false)
	err := m.r.Close()
	m.obstacles.peers.links.Close()
	m.done.Wait()
	return errors.Join(err, m.state.Close())
}

// lead runs the leader's tasks until the term ends.
func (m *Master) lead(term *replica.Term) {
	ctx, cfg := term.Context(), &m.cfg
	for m.members.ensemble() == nil {
		if !concurrent.Sleep(ctx, ensemblePause) {
			return
		}
	}
	peers := m.newPeers()
	l := leader.New(ctx, leader.Config{
		Term: term.Number, Ensemble: *m.members.ensemble(), State: m.state, Replica: m.r, Storage: peers,
		Voters: m.members.get, History: m.history, Logger: cfg.Logger, AwaitRelease: m.obstacles.awaitRelease,
		ServerID: cfg.Replica.ServerID, Peers: cfg.Replica.Peers, FS: cfg.FS, Dir: cfg.Replica.Dir, TLS: m.tls(),
		Servers: cfg.Servers, Copies: cfg.Copies, MinCopies: cfg.MinCopies, ChainsPerDisk: cfg.ChainsPerDisk,
		KeepRemoved: cfg.KeepRemoved, Trash: cfg.Trash, Quarantine: cfg.Quarantine,
	})
	defer l.Wait()
	defer peers.links.Close()
	for l.LeaveOldLevel() != nil || m.relocation.finish(ctx, l) != nil {
		if !concurrent.Sleep(ctx, retryPause) {
			return
		}
	}
	m.activeLeader.Store(l)
	defer m.activeLeader.Store(nil)
	l.Run()
}

func (m *Master) tls() *certs.Source {
	if m.cfg.Dialer == nil {
		return nil
	}
	return m.cfg.Dialer.TLS
}

// logExpiry is called when the leader's command takes effect. A proposal is no evidence: the leader repeats it, and it
// has no effect if the leader is cut off or the lease was renewed.
func (m *Master) logExpiry(id uint64, client string) {
	if m.activeLeader.Load() != nil {
		m.cfg.Logger.Info("closing the session of a client that is silent or evicted",
			"session", id, "client", client)
	}
}

// regainSpace compacts the database while its disk is nearly full and files are being deleted. The engine would return
// their space only after further changes, which a full disk prevents.
func (m *Master) regainSpace() {
	var last state.Fingerprint
	for pause, rounds := compactEvery, 0; concurrent.Sleep(m.ctx, pause); {
		pause = compactEvery
		free, err := m.cfg.FS.Free(m.cfg.Replica.Dir)
		if err != nil || free >= leader.MetadataReserveBytes+leader.MetadataCopies*m.state.DatabaseBytes() {
			continue
		}
		if now := m.state.Fingerprint(); now != last {
			last, rounds = now, 2 // the collector's views keep deleted records for a moment longer
		}
		if rounds == 0 {
			continue
		}
		began := time.Now()
		if m.state.Compact(m.ctx) == nil {
			rounds--
		}
		pause = max(pause, compactRest*time.Since(began))
	}
}
