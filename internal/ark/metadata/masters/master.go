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

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/foreground"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/common/workerpool"
	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/replica"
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
	// ChunkBytes is the chunk size of new files, the same on all metadata servers. Default: [ChunkBytes]. For tests.
	ChunkBytes uint32
	// ChainsPerDisk is how many chains a disk is in at bootstrap. Default 24. For tests.
	ChainsPerDisk int
	// KeepRemoved is how long the chunks of a removed file stay. Default 30 s. For tests.
	KeepRemoved time.Duration
	// Trash is topology.Policy.TrashMs of a new cluster; negative: off. Default: a day. For tests.
	Trash time.Duration
	// ClusterChanged is called, with the state locked, for each command that changes the topology.
	ClusterChanged func(before, after topology.Cluster)
	// Quarantine is how long orphaned chunks are kept. Default: [DefaultQuarantine].
	Quarantine time.Duration
	FS         vfs.FS          // of Replica.Dir; nil: the OS's
	Cache      *database.Cache // nil: a small one
	Dialer     *wire.Dialer    // connects to storage servers
	Logger     *slog.Logger

	Clients *foreground.Activity // that snapshots and backups yield to; may be nil
}

// Master is a metadata server. It is safe for concurrent use.
type Master struct {
	cfg            Config
	r              *replica.Replica
	state          *State
	activeLeader   atomic.Pointer[leader] // nil unless this server is the leader
	cachedEnsemble atomic.Pointer[ensemble]
	done           sync.WaitGroup
	ctx            context.Context
	cancel         context.CancelFunc

	pool      *workerpool.Pool
	updates   updates
	members   members
	obstacles obstacles
	strangers strangers
	handovers handovers
}

// Start starts a metadata server.
func Start(cfg Config) (*Master, error) {
	if cfg.Servers == 0 {
		cfg.Servers = max(1, len(cfg.Replica.Peers))
	}
	if cfg.Copies == 0 {
		cfg.Copies = min(copies, cfg.Servers)
	}
	if cfg.Copies > cfg.Servers {
		return nil, fmt.Errorf("a replication factor of %d needs as many servers, but %d are expected", cfg.Copies, cfg.Servers)
	}
	if cfg.MinCopies = cmp.Or(cfg.MinCopies, MaxMinCopies); cfg.MinCopies < 1 || cfg.MinCopies > MaxMinCopies {
		return nil, fmt.Errorf("the minimum number of replicas for a write must be 1 or %d, not %d", MaxMinCopies, cfg.MinCopies)
	}
	cfg.ChainsPerDisk = cmp.Or(cfg.ChainsPerDisk, chainsPerDisk)
	cfg.KeepRemoved = cmp.Or(cfg.KeepRemoved, keepRemoved)
	cfg.Trash = max(0, cmp.Or(cfg.Trash, topology.DefaultTrashMs*time.Millisecond))
	cfg.Quarantine = cmp.Or(cfg.Quarantine, DefaultQuarantine)
	if cfg.FS == nil {
		cfg.FS = vfs.OS()
	}
	if err := database.CheckRoom(cfg.FS, cfg.Replica.Dir); err != nil {
		return nil, err
	}
	m := &Master{cfg: cfg, state: NewState(database.Config{FS: cfg.FS, Dir: path.Join(cfg.Replica.Dir, database.DirName), Cache: cfg.Cache, Logger: cfg.Logger})}
	m.strangers.since = time.Now()
	m.state.storage.replaceable = len(cfg.Replica.Peers) > 1
	m.state.chunkBytes = cmp.Or(cfg.ChunkBytes, ChunkBytes)
	m.state.clusterChanged, m.state.clients = cfg.ClusterChanged, cfg.Clients
	m.state.sessionExpired = m.logExpiry
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.pool = workerpool.Until(m.ctx.Done())
	var err error
	if m.r, err = m.startReplica(); err != nil {
		m.cancel()
		return nil, errors.Join(err, m.state.Close())
	}
	m.obstacles = obstacles{m, newPeers(m)}
	m.done.Go(m.pollMembers)
	m.done.Go(func() { regainSpace(m) })
	m.done.Go(func() {
		for term := range m.r.Terms() {
			m.lead(term)
		}
	})
	return m, nil
}

func (m *Master) startReplica() (*replica.Replica, error) {
	cfg, st := m.cfg.Replica, &m.state.storage
	st.background.Flush = m.state.checkpoint
	if cfg.Logger != nil {
		cfg.Logger = slog.New(runbookHandler{cfg.Logger.Handler()})
	}
	cfg.Version = cmp.Or(cfg.Version, uint64(topology.MaxLevel))
	cfg.FS = m.cfg.FS
	cfg.Background = &st.background
	r, err := replica.Start(cfg, m.state)
	if err == nil {
		st.db.WaitForSpace(true)
	} else if errors.Is(err, datadir.ErrDatabaseMismatch) { // without the remedies for programmers
		err = fmt.Errorf(`%s is missing, or does not belong to the log beside it; put the right one back, `+
			`or rebuild the metadata with "gopherwood ark recover"`, st.cfg.Dir)
	}
	return r, withRunbook(err)
}

// Replica returns the underlying Raft replica, for administration.
func (m *Master) Replica() *replica.Replica { return m.r }

// MetadataBytes returns the size of the database.
func (m *Master) MetadataBytes() uint64 { return m.state.storage.bytes.Load() }

// DatabaseFailed is closed when the database has failed. Without a quorum, no command stops the replica then.
func (m *Master) DatabaseFailed() <-chan struct{} { return m.state.storage.db.Failed() }

// Err returns the error that has stopped the server, or nil.
func (m *Master) Err() error { return cmp.Or(m.state.Err(), withRunbook(m.r.Err())) }

// Status returns the cluster's status on the leader, and nil elsewhere. It is not confirmed by a quorum.
func (m *Master) Status() *wire.Status {
	if l := m.activeLeader.Load(); l != nil {
		return l.status()
	}
	return nil
}

// Shutdown transfers leadership and stops the server.
func (m *Master) Shutdown(ctx context.Context) error {
	m.cancel()
	m.state.storage.db.WaitForSpace(false)
	if m.Err() == nil {
		bounded, cancel := context.WithTimeout(ctx, closeTimeout)
		defer cancel()
		_ = m.state.checkpoint(bounded) // it only shortens the next start
	}
	return errors.Join(m.r.Shutdown(ctx), m.Close())
}

// Close stops the server immediately.
func (m *Master) Close() error {
	m.cancel()
	m.state.storage.db.WaitForSpace(false)
	err := m.r.Close()
	m.obstacles.peers.close()
	m.done.Wait()
	return errors.Join(err, m.state.Close())
}

// Serve handles a request to the metadata servers.
func (m *Master) Serve(r *wire.Request) {
	err := refuseWhileRestored(m, r)
	if err != nil {
		r.Refuse(err)
		return
	}
	switch r.Kind {
	case wire.KindQuery:
		err = m.serveQuery(r)
	case wire.KindLookups:
		err = serveLookups(m, r)
	case wire.KindRenew:
		r.Reply(struct{}{}, nil, nil)
	case wire.KindLeases:
		err = serveLeases(m, r)
	case wire.KindTrash:
		err = serveTrash(m, r)
	case wire.KindQuotas:
		err = serveQuotas(m, r)
	case wire.KindClients:
		err = serveClients(m, r)
	case wire.KindObserve:
		err = serveObserve(m, r)
	case wire.KindCommand:
		err = m.serveCommand(r)
	case wire.KindWatch:
		err = m.serveWatch(r)
	case wire.KindHeartbeat:
		err = m.serveHeartbeat(r)
	case wire.KindStatus:
		err = m.serveStatus(r)
	case wire.KindCheck:
		err = m.serveCheck(r)
	case wire.KindManage:
		err = m.serveManage(r)
	case wire.KindStatFS:
		err = serveStatFS(m, r)
	default:
		err = wire.Refused(wire.Unknown, "the metadata servers do not support request %d; is the client a newer version?", r.Kind)
	}
	if err != nil {
		r.Refuse(err)
	}
}

// serveQuery serves a linearizable read of the namespace.
func (m *Master) serveQuery(r *wire.Request) error {
	q := &wire.Query{}
	if err := r.Decode(q); err != nil {
		return err
	}
	if !q.POSIX {
		return errOldClient
	}
	if q.Inode == 0 {
		if err := checkClean(q.Path); err != nil {
			return err
		}
	}
	m.afterReadIndex(r, func() {
		if err := m.requireOwn(q.FileSystem); err != nil {
			r.Refuse(err)
			return
		}
		m.answerQuery(r, q)
	})
	return nil
}

func (m *Master) answerQuery(r *wire.Request, q *wire.Query) {
	a, o := m.state.tryQuery(q)
	if o != nil {
		m.obstacles.retryAfter(o, r, func() { m.answerQuery(r, q) })
		return
	}
	gap := m.state.explainGap(q, a)
	if err := cmp.Or(m.checkReads(), gap); err != nil {
		r.Refuse(err)
		return
	}
	r.Reply(a, nil, nil)
}

// checkReads refuses to answer from a database that has failed, in which files seem to be absent.
func (m *Master) checkReads() error {
	if err := m.state.Err(); err != nil {
		return wire.Refused(wire.NotReady, "this metadata server can't read its database: %v", err)
	}
	return nil
}

// afterReadIndex calls do once this server has applied everything that was committed before the call. It refuses r on failure.
func (m *Master) afterReadIndex(r *wire.Request, do func()) {
	m.r.ReadIndex(node.Reader(func(err error) {
		if err = cmp.Or(err, m.state.Err()); err != nil {
			r.Refuse(wire.Refused(wire.NotReady, "the metadata servers have no quorum: %v", err))
			return
		}
		m.pool.Do(do) // the state may be locked here
	}))
}

// serveCommand validates and proposes a command; on a follower, the replica forwards it to the leader. The reply is the
// result of this server's State.Apply, once the command is committed.
func (m *Master) serveCommand(r *wire.Request) error {
	c := &wire.Command{}
	if err := r.Decode(codec.Exact{V: c}); err != nil {
		return err
	}
	if err := cmp.Or(r.Peer.Require(roleFor(c)), validate(c)); err != nil {
		return err
	}
	if err := cmp.Or(m.requireOwn(c.FileSystem), m.admit(c)); err != nil {
		return err
	}
	c.FileSystem = 0 // it is not logged
	stamp(c, r.Peer)
	audit(m, c, r.Peer)
	m.propose(r, codec.Append(nil, c))
	return nil
}

func (m *Master) propose(r *wire.Request, command []byte) {
	err := m.r.TryPropose(command, replica.WaiterFunc(func(result any, err error) {
		if err = cmp.Or(err, m.state.Err()); err != nil {
			r.Refuse(errUnavailable(err))
		} else if o, blocked := result.(*obstacle); blocked {
			m.obstacles.retryAfter(o, r, func() { m.propose(r, command) })
		} else {
			r.Reply(result, nil, nil)
		}
	}))
	if errors.Is(err, replica.ErrTooLarge) {
		r.Refuse(err)
	} else if err != nil { // overloaded or stopping: the client may try another server
		r.Refuse(errUnavailable(err))
	}
}

// serveWatch is a long poll for topology changes.
func (m *Master) serveWatch(r *wire.Request) error {
	var s wire.WatchRequest
	if err := r.Decode(&s); err != nil {
		return err
	}
	if err := m.rejectForeign(s.FileSystem); err != nil {
		return err
	}
	answer := func() {
		f, _ := m.state.currentCluster()
		if err := cmp.Or(requireMinLevel(&f), relocation{m}.check(&f)); err != nil {
			r.Refuse(err)
			return
		}
		r.Reply(m.updates.since(f, s.Rev, m.members.get()), nil, nil)
	}
	if s.WaitMs == 0 {
		m.afterReadIndex(r, answer)
		return nil
	}
	go func() {
		late := time.NewTimer(min(time.Duration(s.WaitMs)*time.Millisecond, maxWatchWait))
		defer late.Stop()
		for {
			f, changed := m.state.currentCluster()
			if f.Rev > s.Rev {
				break
			}
			select {
			case <-changed:
				continue
			case <-late.C:
			case <-m.ctx.Done():
			}
			break
		}
		answer()
	}()
	return nil
}

// leader returns this server's leader state, or a refusal that names the current leader.
func (m *Master) leader() (*leader, error) {
	if l := m.activeLeader.Load(); l != nil {
		return l, nil
	}
	refusal := wire.Refused(wire.NotLeader, "this metadata server is not the leader")
	refusal.Leader = uint16(m.state.leader.Load())
	return nil, refusal
}

// serveHeartbeat records a storage server's heartbeat, and replies with leases and instructions for its targets.
func (m *Master) serveHeartbeat(r *wire.Request) error {
	p := &wire.Heartbeat{}
	if err := r.Decode(p); err != nil {
		return err
	}
	if f, _ := m.state.currentCluster(); p.FileSystem != 0 && p.FileSystem != f.ID {
		m.strangers.note(p.Server, p.FileSystem)
	}
	l, err := m.leader()
	if err == nil {
		err = m.requireOwn(p.FileSystem)
	}
	if err != nil {
		return err
	}
	heard, err := l.recordHeartbeat(p, r.Peer)
	if err != nil {
		return err
	}
	m.afterReadIndex(r, func() {
		if l.term.Context().Err() != nil {
			r.Refuse(wire.Refused(wire.NotLeader, "this metadata server is no longer the leader"))
			return
		}
		a, ok := l.heartbeatResponse(p, heard)
		if !ok {
			r.Refuse(wire.Refused(wire.NotReady, "this metadata server has only just become the leader"))
			return
		}
		r.Reply(a, nil, nil)
	})
	return nil
}

// serveStatus replies with the cluster's status.
func (m *Master) serveStatus(r *wire.Request) error {
	l, err := m.leader()
	if err != nil {
		return err
	}
	m.afterReadIndex(r, func() {
		s := l.status()
		if len(s.Unconfirmed) > 0 && l.now() <= Times.Evict {
			r.Refuse(wire.Refused(wire.NotReady, "the new leader has not heard from all servers yet"))
			return
		}
		r.Reply(s, nil, nil)
	})
	return nil
}

// serveCheck starts a comparison of the namespace with the disks, or reports its progress.
func (m *Master) serveCheck(r *wire.Request) error {
	l, err := m.leader()
	if err != nil {
		return err
	}
	q := wire.CheckRequest{}
	if err := r.Decode(codec.Exact{V: &q}); err != nil {
		return err
	}
	m.afterReadIndex(r, func() {
		report, err := l.checks.poll(q, r.Peer)
		if err != nil {
			r.Refuse(err)
			return
		}
		r.Reply(report, nil, nil)
	})
	return nil
}
